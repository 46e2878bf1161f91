package group

import (
	"slices"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
)

// groupNotFoundFrom is the first version of OffsetCommit that reports a missing group as
// GROUP_ID_NOT_FOUND (KIP-848).
const groupNotFoundFrom = 9

// commitOffsets handles OffsetCommit. This is the hot path of the package: its cost must depend
// only on the size of the request.
func (m *Machine) commitOffsets(t coordinator.Token, c Caller, req *kmsg.OffsetCommitRequest) {
	if err := m.mayCommit(c, req); err != nil {
		m.out.ReplyNow(t, refuseCommit(req, err))
		return
	}
	if c.MirroredSinceMs > 0 && m.refusesMirror(req.Group, c) {
		m.out.ReplyNow(t, refuseCommit(req, kerr.NonEmptyGroup))
		return
	}
	// Refuse a commit that could overwrite the offset of another topic of the same name. Either
	// that topic's offset is still to be parked, or the commit's own topic was deleted after the
	// broker checked the request. The broker checks the client's retry anew.
	moving := m.movingTopics(req.Group)
	mustRetry := func(t kmsg.OffsetCommitRequestTopic) bool {
		return moving[t.Topic] || m.hasLeftName(t.Topic, t.TopicID)
	}
	if slices.ContainsFunc(req.Topics, mustRetry) {
		m.out.ReplyNow(t, refuseCommit(req, kerr.CoordinatorLoadInProgress))
		return
	}
	config := m.config()
	expiresMs := int64(-1)
	if req.RetentionTimeMillis >= 0 {
		expiresMs = m.wallMs + req.RetentionTimeMillis
	}
	r := kmsg.NewPtrOffsetCommitResponse()
	r.Topics = make([]kmsg.OffsetCommitResponseTopic, len(req.Topics))
	size, maxBytes := 0, m.maxRecordBytes()
	for i := range req.Topics {
		topic := &req.Topics[i]
		rt := &r.Topics[i]
		rt.Topic, rt.TopicID = topic.Topic, topic.TopicID
		rt.Partitions = make([]kmsg.OffsetCommitResponseTopicPartition, len(topic.Partitions))
		for j := range topic.Partitions {
			p := &topic.Partitions[j]
			rt.Partitions[j].Partition = p.Partition
			o := offset{at: p.Offset, leaderEpoch: p.LeaderEpoch, committedMs: m.wallMs, expiresMs: expiresMs, topicID: topic.TopicID}
			o.isMirrored = c.MirroredSinceMs > 0
			if c.Version == 1 && p.Timestamp != -1 { // only this version lets the client set the time
				o.committedMs = p.Timestamp
			}
			record, bytes, ok := offsetToStore(req.Group, topic.Topic, p.Partition, &o, p.Metadata, &config)
			if !ok {
				rt.Partitions[j].ErrorCode = kerr.OffsetMetadataTooLarge.Code
				continue
			}
			size += bytes
			// Check the size after each record. Every record repeats the group id, so building all
			// of them could take a thousand times the memory of the request. No record is applied
			// yet, so dropping the records undoes the whole commit.
			if size > maxBytes {
				m.out.Records = m.out.Records[:0]
				m.out.ReplyNow(t, refuseCommit(req, kerr.InvalidCommitOffsetSize))
				return
			}
			m.out.Append(record)
		}
	}
	// Reply waits until the records are committed, so an acknowledged offset survives a failover.
	m.out.Reply(t, r)
}

// offsetToStore builds the __consumer_offsets record for a committed offset and the client's
// metadata string. It also returns the record's estimated size in a batch. ok is false if the
// metadata string is too long.
func offsetToStore(
	group, topic string, partition int32, o *offset, metadata *string, config *Config,
) (r coordinator.Record, bytes int, ok bool) {
	if metadata != nil {
		o.metadata = *metadata
	}
	if longerThan(o.metadata, config.OffsetMetadataMaxBytes) {
		return r, 0, false
	}
	r = config.offsetRecord(group, topic, partition, o)
	// The header with the topic id does not count, so that a commit that Kafka's format can hold is
	// not refused. If the headers make the batch too large, divideIfLarge splits it.
	withoutHeaders := coordinator.Record{Key: r.Key, Value: r.Value}
	return r, withoutHeaders.Size(), true
}

// longerThan reports whether s is longer than limit. Like Kafka, it counts UTF-16 code units and
// not bytes.
func longerThan(s string, limit int) bool {
	if len(s) <= limit {
		return false
	}
	n := 0
	for _, r := range s {
		n += utf16.RuneLen(r)
	}
	return n > limit
}

// mayCommit checks whether the sender may commit offsets of the group. A valid commit also renews
// the session of the member.
func (m *Machine) mayCommit(c Caller, req *kmsg.OffsetCommitRequest) *kerr.Error {
	if g := m.epochGroups[req.Group]; g != nil {
		return m.mayCommitIn(g, commitOf(c, req))
	}
	g := m.groups[req.Group]
	switch {
	case isUnmanaged(req.Generation, g):
		return nil
	case g == nil && c.Version >= groupNotFoundFrom:
		return kerr.GroupIDNotFound
	case g == nil:
		return kerr.IllegalGeneration
	}
	l := g.live
	mb, err := l.member(req.MemberID, req.InstanceID)
	switch {
	case err != nil:
		return err
	case req.Generation != l.generation:
		// The member has missed a rebalance. Its partitions may have a new owner, whose offsets it
		// must not overwrite.
		return kerr.IllegalGeneration
	case l.state == CompletingRebalance:
		return kerr.RebalanceInProgress
	}
	m.expectHeartbeat(g, mb, int64(mb.sessionTimeoutMs))
	return nil
}

// isUnmanaged reports whether a commit has no generation and is for a group without members. Such
// commits come from admin tools and from consumers with manual assignment. Their member id and
// instance id are ignored.
func isUnmanaged(generation int32, g *group) bool {
	return generation < 0 && (g == nil || g.live.state == Empty)
}

// refuseCommit answers an OffsetCommit with one error for all partitions.
func refuseCommit(req *kmsg.OffsetCommitRequest, err *kerr.Error) *kmsg.OffsetCommitResponse {
	r := kmsg.NewPtrOffsetCommitResponse()
	for i := range req.Topics {
		rt := kmsg.NewOffsetCommitResponseTopic()
		rt.Topic, rt.TopicID = req.Topics[i].Topic, req.Topics[i].TopicID
		for j := range req.Topics[i].Partitions {
			rp := kmsg.NewOffsetCommitResponseTopicPartition()
			rp.Partition, rp.ErrorCode = req.Topics[i].Partitions[j].Partition, err.Code
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	return r
}
