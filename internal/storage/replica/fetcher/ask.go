package fetcher

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

// If a follower's fetch offset is out of the leader's range, or exists only in the remote tier, the
// fetcher finds a new position by asking the leader these questions in order:
//
//   - fetchAskEnd asks for the log end offset. If the follower's log is longer, it is truncated,
//     and fetching resumes.
//   - fetchAskStart asks for the log start offset. Without tiering, the follower resumes from that
//     offset.
//   - fetchAskPending asks for the first offset that is not tiered yet. Only an empty log with
//     Config.FromLastTiered asks this.
//   - fetchAskLocal asks for the local log start offset. The follower resumes from the higher of
//     this and the previous answer.
//   - fetchAskEpoch asks for the leader epoch of the record before that offset. The offset and the
//     epoch identify a remote segment.
//
// The partition then stays in fetchAwaitsDisk until Follower.StartAfterTier has replaced its log.
// If a question fails, the partition backs off, fetches again, and starts over.
//
// Every question carries the leader epoch, so all answers describe the same log. The leader's start
// offsets may rise between two answers. The next fetch detects that.

// isAsking reports whether a partition in this state waits for a ListOffsets or
// OffsetForLeaderEpoch response.
func (s fetchState) isAsking() bool { return s >= fetchAskEnd && s <= fetchAskEpoch }

// timestamp returns the special ListOffsets timestamp that a partition in this state asks for.
func (s fetchState) timestamp() int64 {
	switch s {
	case fetchAskStart:
		// Ask for the log start offset, not the local log start offset. The follower adopts the
		// answer as its own log start. With the higher, local offset it would delete all earlier
		// remote records once it became the leader.
		return request.Earliest
	case fetchAskPending:
		return request.EarliestPendingUpload
	case fetchAskLocal:
		return request.EarliestLocal
	}
	return request.Latest
}

// askNext queues a partition for an offset or epoch lookup at the leader.
func (m *Machine) askNext(fp *followedPartition, question fetchState) {
	fp.state = question
	m.asking = append(m.asking, fp)
}

// hasOpenQuestion reports whether a ListOffsets or OffsetForLeaderEpoch request is in flight.
func (m *Machine) hasOpenQuestion() bool {
	return slices.ContainsFunc(m.sent, func(s sentRequest) bool { return s.asked != nil })
}

// ask returns the next ListOffsets or OffsetForLeaderEpoch request, or nil. The request covers the
// partition that has waited longest, and all partitions that need the same lookup. Only one such
// request is in flight at a time.
func (m *Machine) ask() kmsg.Request {
	if len(m.asking) == 0 || m.hasOpenQuestion() {
		return nil
	}
	// Drop the queued partitions that have since been paused, or are no longer followed.
	m.asking = slices.DeleteFunc(m.asking, func(fp *followedPartition) bool { return m.parts[fp.key] != fp || !fp.state.isAsking() })
	if len(m.asking) == 0 {
		return nil
	}
	question := m.asking[0].state
	var asked []*followedPartition
	m.asking = slices.DeleteFunc(m.asking, func(fp *followedPartition) bool {
		if fp.state != question {
			return false
		}
		asked = append(asked, fp)
		return true
	})
	m.sequence++
	m.sent = append(m.sent, sentRequest{sequence: m.sequence, asked: asked, question: question})
	if question == fetchAskEpoch {
		return m.epochsRequest(asked)
	}
	return m.offsetsRequest(asked, question.timestamp())
}

// byTopic groups partitions, in the order in which their topics first appear.
func byTopic(list []*followedPartition) [][]*followedPartition {
	var groups [][]*followedPartition
	at := make(map[string]int)
	for _, fp := range list {
		i, found := at[fp.name.Topic]
		if !found {
			i = len(groups)
			at[fp.name.Topic] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], fp)
	}
	return groups
}

func (m *Machine) offsetsRequest(asked []*followedPartition, timestamp int64) kmsg.Request {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = m.o.NodeID
	for _, group := range byTopic(asked) {
		t := kmsg.NewListOffsetsRequestTopic()
		t.Topic = group[0].name.Topic
		for _, fp := range group {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition = fp.key.Partition
			p.CurrentLeaderEpoch = fp.leaderEpoch
			p.Timestamp = timestamp
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}

// epochsRequest builds an OffsetForLeaderEpoch request. For each partition, it takes the leader
// epoch in which the local log will begin, and asks where the previous epoch ends.
func (m *Machine) epochsRequest(asked []*followedPartition) kmsg.Request {
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = m.o.NodeID
	for _, group := range byTopic(asked) {
		t := kmsg.NewOffsetForLeaderEpochRequestTopic()
		t.Topic = group[0].name.Topic
		for _, fp := range group {
			p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
			p.Partition = fp.key.Partition
			p.CurrentLeaderEpoch = fp.leaderEpoch
			p.LeaderEpoch = fp.tierStart.Epoch - 1
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}

// leaderAnswer is one partition's entry in a ListOffsets or OffsetForLeaderEpoch response.
type leaderAnswer struct {
	topic     string
	partition int32
	err       error
	offset    int64
	epoch     int32
}

func offsetAnswers(r *kmsg.ListOffsetsResponse) []leaderAnswer {
	var answers []leaderAnswer
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			answers = append(answers, leaderAnswer{t.Topic, p.Partition, kerr.ErrorForCode(p.ErrorCode), p.Offset, p.LeaderEpoch})
		}
	}
	return answers
}

func epochAnswers(r *kmsg.OffsetForLeaderEpochResponse) []leaderAnswer {
	var answers []leaderAnswer
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			answers = append(answers, leaderAnswer{t.Topic, p.Partition, kerr.ErrorForCode(p.ErrorCode), p.EndOffset, p.LeaderEpoch})
		}
	}
	return answers
}

// answered handles a ListOffsets or OffsetForLeaderEpoch response. If a requested partition is
// missing from the response, that counts as an error for the partition.
func (m *Machine) answered(s *sentRequest, answers []leaderAnswer, now time.Time) {
	open := make(map[ident.TopicIDPartition]*followedPartition, len(s.asked))
	for _, fp := range s.asked {
		if m.parts[fp.key] == fp && fp.state == s.question {
			open[fp.key] = fp
		}
	}
	for _, a := range answers {
		fp := open[m.keyOf(a.topic, a.partition)]
		if fp == nil {
			continue
		}
		delete(open, fp.key)
		if err := m.answeredPartition(fp, a); err != nil {
			m.fail(fp, err, now)
		}
	}
	for _, fp := range s.asked {
		if open[fp.key] == fp {
			m.fail(fp, fmt.Errorf("%w: no offset in the response", errProtocol), now)
		}
	}
}

func (m *Machine) answeredPartition(fp *followedPartition, a leaderAnswer) error {
	switch {
	case fp.state == fetchAskPending && (errors.Is(a.err, kerr.UnsupportedVersion) || a.err == nil && a.offset <= fp.tierStart.LogStart):
		// The leader cannot tell where its uploaded records end: it is older than Kafka 4.2, has
		// just been elected, or has uploaded nothing yet. Ask for its local log start offset
		// instead. The follower's log can always begin there.
		m.askNext(fp, fetchAskLocal)
		return nil
	case a.err != nil:
		return a.err
	case fp.state == fetchAskEpoch:
		m.learnedEpoch(fp, a)
		return nil
	case a.offset < 0:
		return fmt.Errorf("%w: offset %d", errProtocol, a.offset)
	case fp.state == fetchAskEnd:
		m.learnedEnd(fp, a.offset)
		return nil
	case fp.state == fetchAskStart:
		return m.learnedStart(fp, a.offset)
	case fp.state == fetchAskPending:
		fp.tierStart.Offset = a.offset
		fp.tierStart.Epoch = a.epoch
		m.askNext(fp, fetchAskLocal)
		return nil
	case fp.tierStart.Offset > a.offset:
		fp.tierStart.Skipped = fp.tierStart.Offset - a.offset
		a.offset = fp.tierStart.Offset
		a.epoch = fp.tierStart.Epoch
	}
	return m.learnedFirstWanted(fp, a)
}

func (m *Machine) learnedEnd(fp *followedPartition, end int64) {
	if end >= fp.Offset {
		m.askNext(fp, fetchAskStart)
		return
	}
	f := fp.f
	m.inBackground(fp, func() error { return f.TruncateToLeaderEnd(end) })
}

func (m *Machine) learnedStart(fp *followedPartition, start int64) error {
	fp.tierStart = TierStart{LogStart: start}
	switch {
	case fp.f.SkipsCopiedRecords(fp.Position):
		m.askNext(fp, fetchAskPending)
	case fp.movedToTier:
		m.askNext(fp, fetchAskLocal)
	default:
		m.continueAtStart(fp)
	}
	return nil
}

// continueAtStart resumes fetching without reading state from the remote store. If the follower's
// log ends before the leader's log starts, it first empties the log and restarts it at that offset.
func (m *Machine) continueAtStart(fp *followedPartition) {
	f := fp.f
	start := fp.tierStart.LogStart
	m.inBackground(fp, func() error { return f.RestartAtLeaderStart(start) })
}

// learnedFirstWanted handles the ListOffsets response that tells a follower of a tiered partition
// at which offset, and in which leader epoch, its local log should begin.
func (m *Machine) learnedFirstWanted(fp *followedPartition, a leaderAnswer) error {
	switch {
	case a.offset <= fp.Offset && fp.movedToTier:
		return fmt.Errorf("%w: the leader says that offset %d is in the remote tier, and that its own records begin at %d",
			errProtocol, fp.Offset, a.offset)
	case a.offset <= max(fp.Offset, fp.tierStart.LogStart):
		m.continueAtStart(fp)
		return nil
	case a.epoch < 0:
		return fmt.Errorf("%w: no leader epoch for offset %d", errProtocol, a.offset)
	}
	fp.tierStart.Offset = a.offset
	fp.tierStart.Epoch = a.epoch
	if a.epoch == 0 {
		m.awaitTier(fp)
	} else {
		m.askNext(fp, fetchAskEpoch)
	}
	return nil
}

// learnedEpoch handles an OffsetForLeaderEpoch response for a follower of a tiered partition. The
// follower's local log will begin at tierStart.Offset, and it needs the leader epoch of the record
// just before that offset.
//
// The response says where the epoch before tierStart.Epoch ends. If that earlier epoch extends up
// to tierStart.Offset, the record belongs to the earlier epoch.
func (m *Machine) learnedEpoch(fp *followedPartition, previous leaderAnswer) {
	if previous.offset >= fp.tierStart.Offset {
		fp.tierStart.Epoch = previous.epoch
	}
	m.awaitTier(fp)
}

func (m *Machine) awaitTier(fp *followedPartition) {
	fp.f.StartAfterTier(fp.tierStart, m.awaitDisk(fp))
}
