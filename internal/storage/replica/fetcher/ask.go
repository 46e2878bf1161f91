package fetcher

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/ident"
)

// If the leader does not have a follower's position, or has it in the remote tier only, the fetcher asks it these questions in turn:
//
//	fetchAskEnd      Where does the log end? A longer log is truncated, and that is all.
//	fetchAskStart    Where does it start? Without tiering the follower continues there, and that is all.
//	fetchAskPending  What is the first offset that is not copied? Only for an empty log, with Config.FromLastTiered.
//	fetchAskLocal    Where do its local records begin? The follower continues at the higher of the two.
//	fetchAskEpoch    In which leader epoch is the record before that offset? Offset and epoch name a remote segment.
//
// Then the partition is in fetchAwaitsTier until follower_tier.go has replaced its log. After an error it pauses, fetches, and begins
// again. All questions name the leader epoch, so the answers describe one log. Its starts may rise in between, but the next fetch shows
// that.

// isAsking reports whether a partition waits for an answer to one of the questions.
func (s fetchState) isAsking() bool { return s >= fetchAskEnd && s <= fetchAskEpoch }

// timestamp returns the argument of ListOffsets for a question.
func (s fetchState) timestamp() int64 {
	const latest, earliest, earliestLocal, earliestPendingUpload = -1, -2, -4, -6
	switch s {
	case fetchAskStart:
		// Not the local start: a replica whose log starts there would delete the remote records below it when it leads.
		return earliest
	case fetchAskPending:
		return earliestPendingUpload
	case fetchAskLocal:
		return earliestLocal
	}
	return latest
}

// askNext queues a question.
func (m *Machine) askNext(fp *followedPartition, question fetchState) {
	fp.state = question
	m.asking = append(m.asking, fp)
}

// hasOpenQuestion reports whether a request of ask is in flight.
func (m *Machine) hasOpenQuestion() bool {
	return slices.ContainsFunc(m.sent, func(s sentRequest) bool { return s.asked != nil })
}

// ask returns a request for all partitions with the same question as the one that has waited longest. One such request is in flight at
// a time.
func (m *Machine) ask() kmsg.Request {
	if len(m.asking) == 0 || m.hasOpenQuestion() {
		return nil
	}
	// Partitions that pause or were stopped meanwhile are skipped.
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

// epochsRequest asks for each partition where the epoch before that of its first wanted record ends.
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

// leaderAnswer is the answer to a question for one partition.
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

// answered handles the answers to a request of ask.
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
		if err := m.answeredPartition(fp, a, now); err != nil {
			m.fail(fp, err, now)
		}
	}
	for _, fp := range s.asked {
		if open[fp.key] == fp {
			m.fail(fp, fmt.Errorf("%w: no offset in the response", errProtocol), now)
		}
	}
}

func (m *Machine) answeredPartition(fp *followedPartition, a leaderAnswer, now time.Time) error {
	switch {
	case fp.state == fetchAskPending && (errors.Is(a.err, kerr.UnsupportedVersion) || a.err == nil && a.offset <= fp.tierStart.LogStart):
		// The leader is older than Kafka 4.2, or has just been elected, or has copied nothing. Its local start is always right.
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
		return m.learnedEnd(fp, a.offset, now)
	case fp.state == fetchAskStart:
		return m.learnedStart(fp, a.offset, now)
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
	return m.learnedFirstWanted(fp, a, now)
}

func (m *Machine) learnedEnd(fp *followedPartition, end int64, now time.Time) error {
	truncated, err := fp.f.TruncateToLeaderEnd(end)
	switch {
	case err != nil:
		return err
	case truncated:
		m.locate(fp, now)
	default:
		m.askNext(fp, fetchAskStart)
	}
	return nil
}

func (m *Machine) learnedStart(fp *followedPartition, start int64, now time.Time) error {
	fp.tierStart = TierStart{LogStart: start}
	switch {
	case m.distrustsStart(fp, start):
		return errLeaderLacksTiering
	case fp.f.SkipsCopiedRecords(fp.Position):
		m.askNext(fp, fetchAskPending)
	case fp.movedToTier:
		m.askNext(fp, fetchAskLocal)
	default:
		return m.continueAtStart(fp, now)
	}
	return nil
}

// continueAtStart goes on without the remote tier.
func (m *Machine) continueAtStart(fp *followedPartition, now time.Time) error {
	if err := fp.f.RestartAtLeaderStart(fp.tierStart.LogStart); err != nil {
		return err
	}
	m.locate(fp, now)
	return nil
}

// learnedFirstWanted handles the offset from which the follower wants the leader's records, with its leader epoch.
func (m *Machine) learnedFirstWanted(fp *followedPartition, a leaderAnswer, now time.Time) error {
	switch {
	case a.offset <= fp.Offset && fp.movedToTier:
		return fmt.Errorf("%w: the leader says that offset %d is in the remote tier, and that its own records begin at %d",
			errProtocol, fp.Offset, a.offset)
	case a.offset <= max(fp.Offset, fp.tierStart.LogStart):
		return m.continueAtStart(fp, now)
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

// learnedEpoch handles the end of the previous leader epoch. If the first wanted record is the first of its epoch, the record before it
// is in that previous one.
func (m *Machine) learnedEpoch(fp *followedPartition, previous leaderAnswer) {
	if previous.offset >= fp.tierStart.Offset {
		fp.tierStart.Epoch = previous.epoch
	}
	m.awaitTier(fp)
}

func (m *Machine) awaitTier(fp *followedPartition) {
	fp.state = fetchAwaitsTier
	m.startAfterTier(fp)
}

// continued handles the result of startAfterTier.
func (m *Machine) continued(fp *followedPartition, err error, now time.Time) {
	switch {
	case m.parts[fp.key] != fp || fp.state != fetchAwaitsTier:
	case err != nil:
		m.fail(fp, err, now)
	default:
		m.forgetFailures(fp)
		m.locate(fp, now)
	}
}
