package fetch

import (
	"math"
	"strings"
	"sync"
	"time"

	"gregor/internal/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// session is what the broker remembers of one client or follower (KIP-227). The client sends only changes, and the broker answers only
// partitions with changes.
//
// Partitions are served in the order of the ring. One that returned records moves to the end, so that full responses do not starve the
// others.
type session struct {
	id       int32
	byID     bool
	created  time.Time
	lastUsed time.Time // guarded by the cache's mutex

	mu         sync.Mutex
	epoch      int32 // of the next request
	partitions map[partitionKey]*sessionPartition
	ring       sessionPartition // the ring's first element, which is not a partition

	followerSession
}

// sessionPartition is a partition of a session: what the client asked for, and what the last response said.
type sessionPartition struct {
	key        partitionKey
	prev, next *sessionPartition

	position

	highWatermark  int64
	logStartOffset int64
	offsetsSent    bool // in an answer without an error

	followerPartition
}

func newSession(byID bool) *session {
	s := &session{byID: byID, epoch: 1, partitions: make(map[partitionKey]*sessionPartition)}
	s.ring.prev = &s.ring
	s.ring.next = &s.ring
	return s
}

// accept checks that a request is the next one of the session, and applies its changes. empty reports that no partition is left.
func (s *session) accept(body *kmsg.FetchRequest, now time.Time) (empty bool, err *kerr.Error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.epoch != body.SessionEpoch {
		return false, kerr.InvalidFetchSessionEpoch
	}
	if s.byID != (body.Version >= versionTopicIDs) {
		return false, kerr.FetchSessionTopicIDError
	}
	s.lastAsked = now
	s.requestNo++
	eachPosition(body, s.setPosition)
	for i := range body.ForgottenTopics {
		forgotten := &body.ForgottenTopics[i]
		for _, partition := range forgotten.Partitions {
			s.remove(keyOf(body.Version, forgotten.Topic, forgotten.TopicID, partition))
		}
	}
	s.checkBrokerEpoch(followerOf(body))
	if len(s.partitions) == 0 {
		return true, nil
	}
	s.epoch = nextEpoch(s.epoch)
	return false, nil
}

func nextEpoch(epoch int32) int32 {
	if epoch == math.MaxInt32 {
		return 1
	}
	return epoch + 1
}

// setPosition stores the position that a request sends for a partition, which may be new. The caller holds s.mu.
func (s *session) setPosition(key partitionKey, at position) {
	p := s.partitions[key]
	if p == nil {
		key.topic = strings.Clone(key.topic)
		p = &sessionPartition{key: key, highWatermark: -1, logStartOffset: -1}
		s.add(p)
	}
	p.position = at
	if s.isFollower() {
		s.noteNewPosition(p)
	}
}

// has reports whether p is still a partition of the session.
func (s *session) has(p *sessionPartition) bool { return s.partitions[p.key] == p }

func (s *session) add(p *sessionPartition) {
	s.partitions[p.key] = p
	s.pushBack(p)
}

func (s *session) remove(key partitionKey) {
	p := s.partitions[key]
	if p == nil {
		return
	}
	delete(s.partitions, key)
	s.unlink(p)
	p.unwatch()
}

func (s *session) pushBack(p *sessionPartition) {
	p.prev = s.ring.prev
	p.next = &s.ring
	p.prev.next = p
	s.ring.prev = p
}

func (s *session) unlink(p *sessionPartition) {
	p.prev.next = p.next
	p.next.prev = p.prev
}

// offsetsAreNews reports whether the client has not been told the offsets of this answer.
func (p *sessionPartition) offsetsAreNews(answer *wire.FetchPartition) bool {
	return !p.offsetsSent || p.highWatermark != answer.HighWatermark || p.logStartOffset != answer.LogStartOffset
}

// noteAnswer stores what an answer says, and reports whether an incremental response must contain it.
func (p *sessionPartition) noteAnswer(answer *wire.FetchPartition) (isNews bool) {
	isNews = p.offsetsAreNews(answer) ||
		answer.Records != nil ||
		answer.ErrorCode != 0 ||
		answer.Diverging != nil ||
		answer.PreferredReadReplica >= 0
	// The first answer after an error is news whatever its offsets are: OFFSET_MOVED_TO_TIERED_STORAGE comes with the real ones.
	p.offsetsSent = answer.ErrorCode == 0
	p.highWatermark = answer.HighWatermark
	p.logStartOffset = answer.LogStartOffset
	return isNews
}
