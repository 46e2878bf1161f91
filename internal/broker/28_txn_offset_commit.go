package broker

import (
	"context"
	"errors"
	"slices"

	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/producer"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TxnOffsetCommit: versions 0-6 (KIP-98).
//   - Version 2 adds leader epochs (KIP-320).
//   - Version 3 adds members and generations (KIP-447).
//   - Version 4 adds TRANSACTION_ABORTABLE (KIP-890).
//   - From version 5, the first commit adds the group's partition of __consumer_offsets to the
//     transaction (KIP-890).
//   - Version 6 adds topic ids (KIP-1319).
//
// The handler fails unknown partitions itself, and passes the remaining partitions to the group
// coordinator. If all partitions are unknown, the group is not checked, as in Kafka.
func (b *Broker) txnOffsetCommit(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.TxnOffsetCommitRequest)
	image := b.image()
	resp := kmsg.NewPtrTxnOffsetCommitResponse()
	resp.Topics = make([]kmsg.TxnOffsetCommitResponseTopic, len(req.Topics))
	var codes []*int16 // error codes of the partitions that remain in the request
	for i := range req.Topics {
		topic, rt := &req.Topics[i], &resp.Topics[i]
		rt.Topic, rt.TopicID = topic.Topic, topic.TopicID
		rt.Partitions = make([]kmsg.TxnOffsetCommitResponseTopicPartition, len(topic.Partitions))
		t, unknown := b.groupTopic(image, r.Version >= 6, topic.Topic, topic.TopicID)
		if t != nil {
			topic.Topic, topic.TopicID = t.Name, t.ID
			unknown = kerr.UnknownTopicOrPartition
		}
		known := topic.Partitions[:0]
		for j, p := range topic.Partitions {
			rp := &rt.Partitions[j]
			rp.Partition = p.Partition
			if t == nil || p.Partition < 0 || int(p.Partition) >= len(t.Partitions) {
				rp.ErrorCode = unknown.Code
				continue
			}
			known = append(known, p)
			codes = append(codes, &rp.ErrorCode)
		}
		topic.Partitions = known
	}
	req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.TxnOffsetCommitRequestTopic) bool { return len(t.Partitions) == 0 })
	fail := func(code int16) {
		noteTxnRefusal(r, req.TransactionalID, kerr.TypedErrorForCode(code))
		for _, w := range codes {
			*w = txnCommitCode(code, r.Version)
		}
		r.Reply(resp)
	}
	switch {
	case len(codes) == 0:
		r.Reply(resp)
		return
	case req.Group == "":
		fail(kerr.InvalidGroupID.Code)
		return
	}
	commit := func(guard producer.Guard) {
		b.groups.TxnOffsetCommit(groupCaller(r), req, uint64(guard), func(answer *kmsg.TxnOffsetCommitResponse, err error) {
			if err != nil {
				fail(b.errorCode("TxnOffsetCommit", err))
				return
			}
			for i := range answer.Topics {
				for j := range answer.Topics[i].Partitions {
					*codes[0] = txnCommitCode(answer.Topics[i].Partitions[j].ErrorCode, r.Version)
					codes = codes[1:]
				}
			}
			r.Reply(resp)
		})
	}
	offsets := b.offsetsPartition(req.Group)
	part, err := b.replicas.Partition(ident.OffsetsTopic, offsets.Partition)
	if err != nil {
		fail(kerr.NotCoordinator.Code)
		return
	}
	b.replicas.Verify(req.TransactionalID, r.Version >= 5, []replica.Opening{{
		Partition: part, ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch, Sequence: -1,
		Append: func(guard producer.Guard, err error) {
			if err != nil {
				fail(b.offsetsNotVerified(err, r.Version))
				return
			}
			commit(guard)
		},
	}})
}

// txnCommitCode adapts an error code to the client's version. Producers that use version 0 or 1
// take COORDINATOR_LOAD_IN_PROGRESS as fatal (KAFKA-7296).
func txnCommitCode(code, version int16) int16 {
	if code == kerr.CoordinatorLoadInProgress.Code && version < 2 {
		return kerr.CoordinatorNotAvailable.Code
	}
	return code
}

// offsetsNotVerified returns the error code for the client when the broker could not confirm that
// the group's __consumer_offsets partition is part of the transaction. Before version 4,
// INVALID_TXN_STATE replaces TRANSACTION_ABORTABLE.
func (b *Broker) offsetsNotVerified(err error, version int16) int16 {
	code := errorCode(err)
	if k := (*kerr.Error)(nil); errors.Is(err, replica.ErrNotVerified) && !errors.As(err, &k) {
		code = kerr.NetworkException.Code
	}
	switch code {
	case kerr.NetworkException.Code, kerr.ConcurrentTransactions.Code:
		return kerr.CoordinatorLoadInProgress.Code // all clients retry after this error
	case kerr.NotLeaderForPartition.Code, kerr.KafkaStorageError.Code:
		return kerr.NotCoordinator.Code
	case kerr.UnknownTopicOrPartition.Code, kerr.NotEnoughReplicas.Code, kerr.RequestTimedOut.Code:
		return kerr.CoordinatorNotAvailable.Code
	case kerr.ProducerFenced.Code:
		return kerr.InvalidProducerEpoch.Code
	case kerr.TransactionAbortable.Code:
		if version < 4 {
			return kerr.InvalidTxnState.Code
		}
	case kerr.UnknownServerError.Code:
		b.log.Error("request failed", "request", "TxnOffsetCommit", "error", err.Error())
	}
	return code
}
