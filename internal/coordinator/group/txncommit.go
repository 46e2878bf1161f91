package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
)

// commitInTransaction stores offsets that take effect when the producer's transaction commits.
func (m *Machine) commitInTransaction(t coordinator.Token, req *kmsg.TxnOffsetCommitRequest, guard uint64) {
	if err := m.mayCommitInTransaction(req); err != nil {
		m.out.ReplyNow(t, refuseTxnCommit(req, err))
		return
	}
	if m.namesDeletedTopic(req) {
		err := kerr.CoordinatorLoadInProgress
		// A transaction must not wait for itself. From version 3, clients treat ILLEGAL_GENERATION
		// as a reason to abort.
		if req.Version >= 3 && m.holdsUpMove(req) {
			err = kerr.IllegalGeneration
		}
		m.out.ReplyNow(t, refuseTxnCommit(req, err))
		return
	}
	config := m.config()
	r := kmsg.NewPtrTxnOffsetCommitResponse()
	r.Topics = make([]kmsg.TxnOffsetCommitResponseTopic, len(req.Topics))
	size, maxBytes := 0, m.maxRecordBytes()
	for i := range req.Topics {
		topic := &req.Topics[i]
		rt := &r.Topics[i]
		rt.Topic = topic.Topic
		rt.Partitions = make([]kmsg.TxnOffsetCommitResponseTopicPartition, len(topic.Partitions))
		for j := range topic.Partitions {
			p := &topic.Partitions[j]
			rt.Partitions[j].Partition = p.Partition
			o := offset{at: p.Offset, leaderEpoch: p.LeaderEpoch, committedMs: m.wallMs, expiresMs: -1, topicID: topic.TopicID}
			record, bytes, ok := offsetToStore(req.Group, topic.Topic, p.Partition, &o, p.Metadata, &config)
			if !ok {
				rt.Partitions[j].ErrorCode = kerr.OffsetMetadataTooLarge.Code
				continue
			}
			record.ProducerID, record.ProducerEpoch = req.ProducerID, req.ProducerEpoch
			size += bytes
			// Check the size after each record, so that a huge request cannot use unbounded memory.
			if size > maxBytes {
				m.out.Records = m.out.Records[:0]
				m.out.ReplyNow(t, refuseTxnCommit(req, kerr.InvalidCommitOffsetSize))
				return
			}
			m.out.Append(record)
		}
	}
	// The transaction may have ended since the broker verified it. Pass the verification guard
	// (KIP-890), so that the log refuses the batch in that case. Otherwise the offsets would be
	// written after the transaction's marker. They would stay pending, or join the producer's next
	// transaction.
	m.out.Guard = guard
	m.out.Reply(t, r)
}

// mayCommitInTransaction checks whether the sender may commit offsets of the group (KIP-447). Older
// producers do not name a member. They are fenced only by their transactional id.
func (m *Machine) mayCommitInTransaction(req *kmsg.TxnOffsetCommitRequest) *kerr.Error {
	g, epochGroup := m.groups[req.Group], m.epochGroups[req.Group]
	switch anonymous := req.MemberID == "" && req.InstanceID == nil && req.Generation < 0; {
	case req.ProducerID < 0 || req.ProducerEpoch < 0:
		return kerr.InvalidProducerIDMapping
	case epochGroup != nil && (!anonymous || epochGroup.kind == Share):
		return m.mayCommitTransactionIn(epochGroup, req)
	case anonymous:
		return nil
	case isUnmanaged(req.Generation, g):
		return nil
	case g == nil && req.Version >= 6:
		return kerr.GroupIDNotFound
	case g == nil:
		return kerr.IllegalGeneration
	}
	if _, err := g.live.member(req.MemberID, req.InstanceID); err != nil {
		return err
	}
	if req.Generation != g.live.generation {
		return kerr.IllegalGeneration
	}
	return nil
}

// refuseTxnCommit answers a TxnOffsetCommit with one error for all partitions.
func refuseTxnCommit(req *kmsg.TxnOffsetCommitRequest, err *kerr.Error) *kmsg.TxnOffsetCommitResponse {
	r := kmsg.NewPtrTxnOffsetCommitResponse()
	for i := range req.Topics {
		rt := kmsg.NewTxnOffsetCommitResponseTopic()
		rt.Topic = req.Topics[i].Topic
		for j := range req.Topics[i].Partitions {
			rp := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			rp.Partition, rp.ErrorCode = req.Topics[i].Partitions[j].Partition, err.Code
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	return r
}

// TxnOffsetCommit stores offsets in a transaction. Each topic in req must exist, and have both its
// name and its id set. guard is the verification token which proves that the transaction is open
// (KIP-890). If the producer is fenced, done receives the log's error.
func (s *Service) TxnOffsetCommit(
	c Caller, req *kmsg.TxnOffsetCommitRequest, guard uint64, done func(*kmsg.TxnOffsetCommitResponse, error),
) {
	e := Event{Caller: c, Request: req, Group: req.Group, Guard: guard}
	s.runtime.Submit(s.PartitionFor(req.Group), e, func(r kmsg.Response, err error) {
		switch {
		case coordinator.IsRefused(err):
			done(nil, err)
		case err != nil:
			done(refuseTxnCommit(req, coordinator.Code(err)), nil)
		default:
			done(r.(*kmsg.TxnOffsetCommitResponse), nil)
		}
	})
}

// EndTransaction writes a transaction marker to a partition of __consumer_offsets. That commits or
// discards the offsets in the transaction. It then makes one of these calls:
//   - done(nil, nil) on success
//   - done(nil, err) if the producer or its transaction coordinator is fenced
//   - done(code, nil) after any other failure
func (s *Service) EndTransaction(partition int32, m coordinator.Marker, done func(*kerr.Error, error)) {
	s.runtime.Mark(partition, m, func(err error) {
		switch {
		case err == nil:
			done(nil, nil)
		case coordinator.IsRefused(err):
			done(nil, err)
		default:
			done(coordinator.Code(err), nil)
		}
	})
}
