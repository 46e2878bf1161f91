package replica

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// If the leader does not have a follower's position, or has it in the remote tier only, the fetcher asks it these questions in turn:
//
//	fetchAskEnd      Where does the log end? A longer log is truncated, and that is all.
//	fetchAskStart    Where does it start? Without tiering the follower continues there, and that is all.
//	fetchAskPending  What is the first offset that is not copied? Only for an empty log, with Fetching.FromLastTiered.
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
	switch s {
	case fetchAskStart:
		// Not the local start: a replica whose log starts there would delete the remote records below it when it leads.
		return EarliestTimestamp
	case fetchAskPending:
		return EarliestPendingUpload
	case fetchAskLocal:
		return EarliestLocalTimestamp
	}
	return LatestTimestamp
}

// askNext queues a question.
func (m *fetcher) askNext(d *followedPartition, question fetchState) {
	d.state = question
	m.asking = append(m.asking, d)
}

// hasOpenQuestion reports whether a request of ask is in flight.
func (m *fetcher) hasOpenQuestion() bool {
	return slices.ContainsFunc(m.sent, func(s sentRequest) bool { return s.asked != nil })
}

// ask returns a request for all partitions with the same question as the one that has waited longest. One such request is in flight at
// a time.
func (m *fetcher) ask() kmsg.Request {
	if len(m.asking) == 0 || m.hasOpenQuestion() {
		return nil
	}
	// Partitions that pause or were stopped meanwhile are skipped.
	m.asking = slices.DeleteFunc(m.asking, func(d *followedPartition) bool { return m.parts[d.key] != d || !d.state.isAsking() })
	if len(m.asking) == 0 {
		return nil
	}
	question := m.asking[0].state
	var asked []*followedPartition
	m.asking = slices.DeleteFunc(m.asking, func(d *followedPartition) bool {
		if d.state != question {
			return false
		}
		asked = append(asked, d)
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
	for _, d := range list {
		i, found := at[d.f.p.topic]
		if !found {
			i = len(groups)
			at[d.f.p.topic] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], d)
	}
	return groups
}

func (m *fetcher) offsetsRequest(asked []*followedPartition, timestamp int64) kmsg.Request {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = m.manager.o.NodeID
	for _, group := range byTopic(asked) {
		t := kmsg.NewListOffsetsRequestTopic()
		t.Topic = group[0].f.p.topic
		for _, d := range group {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition = d.key.index
			p.CurrentLeaderEpoch = d.f.epoch
			p.Timestamp = timestamp
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}

// epochsRequest asks for each partition where the epoch before that of its first wanted record ends.
func (m *fetcher) epochsRequest(asked []*followedPartition) kmsg.Request {
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = m.manager.o.NodeID
	for _, group := range byTopic(asked) {
		t := kmsg.NewOffsetForLeaderEpochRequestTopic()
		t.Topic = group[0].f.p.topic
		for _, d := range group {
			p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
			p.Partition = d.key.index
			p.CurrentLeaderEpoch = d.f.epoch
			p.LeaderEpoch = d.tierStart.epoch - 1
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
func (m *fetcher) answered(s *sentRequest, answers []leaderAnswer, now time.Time) {
	open := make(map[partitionKey]*followedPartition, len(s.asked))
	for _, d := range s.asked {
		if m.parts[d.key] == d && d.state == s.question {
			open[d.key] = d
		}
	}
	for _, a := range answers {
		d := open[m.keyOf(a.topic, a.partition)]
		if d == nil {
			continue
		}
		delete(open, d.key)
		if err := m.answeredPartition(d, a, now); err != nil {
			m.fail(d, err, now)
		}
	}
	for _, d := range s.asked {
		if open[d.key] == d {
			m.fail(d, fmt.Errorf("%w: no offset in the response", errProtocol), now)
		}
	}
}

func (m *fetcher) answeredPartition(d *followedPartition, a leaderAnswer, now time.Time) error {
	switch {
	case d.state == fetchAskPending && (errors.Is(a.err, kerr.UnsupportedVersion) || a.err == nil && a.offset <= d.tierStart.logStart):
		// The leader is older than Kafka 4.2, or has just been elected, or has copied nothing. Its local start is always right.
		m.askNext(d, fetchAskLocal)
		return nil
	case a.err != nil:
		return a.err
	case d.state == fetchAskEpoch:
		m.learnedEpoch(d, a)
		return nil
	case a.offset < 0:
		return fmt.Errorf("%w: offset %d", errProtocol, a.offset)
	case d.state == fetchAskEnd:
		return m.learnedEnd(d, a.offset, now)
	case d.state == fetchAskStart:
		return m.learnedStart(d, a.offset, now)
	case d.state == fetchAskPending:
		d.tierStart.offset = a.offset
		d.tierStart.epoch = a.epoch
		m.askNext(d, fetchAskLocal)
		return nil
	case d.tierStart.offset > a.offset:
		d.tierStart.skipped = d.tierStart.offset - a.offset
		a.offset = d.tierStart.offset
		a.epoch = d.tierStart.epoch
	}
	return m.learnedFirstWanted(d, a, now)
}

func (m *fetcher) learnedEnd(d *followedPartition, end int64, now time.Time) error {
	truncated, err := d.f.truncateToLeaderEnd(end)
	switch {
	case err != nil:
		return err
	case truncated:
		m.locate(d, now)
	default:
		m.askNext(d, fetchAskStart)
	}
	return nil
}

func (m *fetcher) learnedStart(d *followedPartition, start int64, now time.Time) error {
	d.tierStart = tierStart{logStart: start}
	switch {
	case m.distrustsStart(d, start):
		return errLeaderLacksTiering
	case d.f.skipsCopiedRecords(d.position):
		m.askNext(d, fetchAskPending)
	case d.movedToTier:
		m.askNext(d, fetchAskLocal)
	default:
		return m.continueAtStart(d, now)
	}
	return nil
}

// continueAtStart goes on without the remote tier.
func (m *fetcher) continueAtStart(d *followedPartition, now time.Time) error {
	if err := d.f.restartAtLeaderStart(d.tierStart.logStart); err != nil {
		return err
	}
	m.locate(d, now)
	return nil
}

// learnedFirstWanted handles the offset from which the follower wants the leader's records, with its leader epoch.
func (m *fetcher) learnedFirstWanted(d *followedPartition, a leaderAnswer, now time.Time) error {
	switch {
	case a.offset <= d.offset && d.movedToTier:
		return fmt.Errorf("%w: the leader says that offset %d is in the remote tier, and that its own records begin at %d",
			errProtocol, d.offset, a.offset)
	case a.offset <= max(d.offset, d.tierStart.logStart):
		return m.continueAtStart(d, now)
	case a.epoch < 0:
		return fmt.Errorf("%w: no leader epoch for offset %d", errProtocol, a.offset)
	}
	d.tierStart.offset = a.offset
	d.tierStart.epoch = a.epoch
	if a.epoch == 0 {
		m.awaitTier(d)
	} else {
		m.askNext(d, fetchAskEpoch)
	}
	return nil
}

// learnedEpoch handles the end of the previous leader epoch. If the first wanted record is the first of its epoch, the record before it
// is in that previous one.
func (m *fetcher) learnedEpoch(d *followedPartition, previous leaderAnswer) {
	if previous.offset >= d.tierStart.offset {
		d.tierStart.epoch = previous.epoch
	}
	m.awaitTier(d)
}

func (m *fetcher) awaitTier(d *followedPartition) {
	d.state = fetchAwaitsTier
	m.startAfterTier(d)
}

// continued handles the result of startAfterTier.
func (m *fetcher) continued(d *followedPartition, err error, now time.Time) {
	switch {
	case m.parts[d.key] != d || d.state != fetchAwaitsTier:
	case err != nil:
		m.fail(d, err, now)
	default:
		m.forgetFailures(d)
		m.locate(d, now)
	}
}
