package fetch

import (
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/protocol/wire"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// session is what the broker remembers of one client or follower (KIP-227). The client sends only changes, and the broker answers only
// partitions with changes.
//
// Partitions are served in the order of their turns. One that returned records gets the last turn, so that full responses do not starve
// the others.
type session struct {
	id         int32
	byID       bool
	followerID int32        // or noFollower
	size       atomic.Int64 // len(partitions), for the cache
	created    time.Time
	lastUsed   time.Time // guarded by the cache's mutex

	mu         sync.Mutex // also guards the partitions
	epoch      int32      // of the next request
	requestNo  int        // the number of the last request
	view       view       // of the last request
	closed     bool
	partitions map[partitionKey]*sessionPartition
	lastTurn   int64
	served     int // how many partitions had records in the last response

	changed []*sessionPartition // see session_changes.go
	backlog backlog
	parked  *poll // the waiting long poll; nil if there is none
}

// view is what an answer depends on, besides the replica and the position.
type view struct {
	access      Access
	committed   bool
	client      replica.ClientRead
	version     int16
	brokerEpoch int64 // of a follower
}

// sessionPartition is a partition of a session: what the client asked for, and what the last response said.
type sessionPartition struct {
	session *session
	key     partitionKey
	turn    int64

	position
	positions int32 // the number of positions that were sent: an answer to an older one is of no use

	offsetsSent    bool // in an answer without an error or a diverging epoch
	highWatermark  int64
	logStartOffset int64

	replica   *replica.Partition // at the last read; nil if it is unknown or denied
	watch     watch
	refusal   error // a denial or a failure of the remote tier, which holds for the rest of a request
	refusedIn int   // the number of that request
	inBacklog int   // its index in the backlog plus one; 0: it is not there
	isChanged bool  // it is in the session's list of changed partitions
	removed   bool  // from the session

	followerPartition
}

func newSession(byID bool, followerID int32) *session {
	return &session{byID: byID, followerID: followerID, epoch: 1, partitions: make(map[partitionKey]*sessionPartition)}
}

// joinSession finds the session of a request and updates it, or notes that the response may create one.
func (c *Call) joinSession(body *kmsg.FetchRequest) *kerr.Error {
	if body.Version < versionSessions {
		return nil
	}
	cache := c.service.sessions
	if body.SessionEpoch == initialEpoch || body.SessionEpoch == finalEpoch {
		if body.SessionID != 0 {
			cache.drop(body.SessionID)
		}
		c.createsSession = body.SessionEpoch == initialEpoch
		return nil
	}
	s := cache.use(body.SessionID)
	if s == nil {
		return kerr.FetchSessionIDNotFound
	}
	previous, err := s.accept(c, body)
	if err != nil {
		return err
	}
	previous.end(woken) // the new response cannot be sent before the previous one
	if s.size.Load() == 0 {
		cache.drop(s.id)
		return nil
	}
	c.session = s
	return nil
}

// accept checks that a request is the next one of the session, and applies its changes. It returns the long poll of the previous
// request, if that still waits.
func (s *session) accept(c *Call, body *kmsg.FetchRequest) (previous *poll, err *kerr.Error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed || s.followerID != c.followerID():
		return nil, kerr.FetchSessionIDNotFound
	case s.epoch != body.SessionEpoch:
		return nil, kerr.InvalidFetchSessionEpoch
	case s.byID != c.byID():
		return nil, kerr.FetchSessionTopicIDError
	}
	s.epoch = nextEpoch(s.epoch)
	s.requestNo++
	c.requestNo = s.requestNo
	eachPosition(body, s.setPosition)
	for i := range body.ForgottenTopics {
		forgotten := &body.ForgottenTopics[i]
		for _, partition := range forgotten.Partitions {
			s.remove(keyOf(body.Version, forgotten.Topic, forgotten.TopicID, partition))
		}
	}
	s.setView(c.view())
	previous = s.parked
	s.parked = nil
	return previous, nil
}

// isCurrent reports whether a request is the last one of a session that goes on. The caller holds s.mu.
func (s *session) isCurrent(c *Call) bool { return !s.closed && c.requestNo == s.requestNo }

// setView has all partitions read again if the view has changed. The caller holds s.mu.
//
// A follower's view changes if its broker has registered again while its session stayed open. Positions with the old broker epoch cannot
// add it to an ISR (KIP-903), and it sends no new positions for idle partitions. So the leader must get all positions again.
func (s *session) setView(v view) {
	if s.view == v {
		return
	}
	s.view = v
	for _, p := range s.partitions {
		p.newPosition = true
		s.markChanged(p)
	}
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
		p = s.add(key)
	}
	p.position = at
	p.positions++
	p.newPosition = true
	p.recordsSent = false
	s.markChanged(p)
}

// add adds a partition, which the next request reads.
func (s *session) add(key partitionKey) *sessionPartition {
	p := &sessionPartition{session: s, key: key}
	s.partitions[key] = p
	s.size.Add(1)
	s.moveLast(p)
	return p
}

// moveLast gives a partition the last turn.
func (s *session) moveLast(p *sessionPartition) {
	s.markChanged(p) // so it is not in the backlog, whose order depends on the turns
	s.lastTurn++
	p.turn = s.lastTurn
}

func (s *session) remove(key partitionKey) {
	p := s.partitions[key]
	if p == nil {
		return
	}
	delete(s.partitions, key)
	s.size.Add(-1)
	s.backlog.remove(p)
	p.removed = true
	p.watchReplica(nil)
}

// close stops the watches of the session, and ends its long poll, which nothing could wake without them.
func (s *session) close() {
	s.mu.Lock()
	s.closed = true
	for key := range s.partitions {
		s.remove(key)
	}
	parked := s.parked
	s.mu.Unlock()
	parked.end(woken)
}

func (s *session) state() SessionState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return SessionState{ID: s.id, Waiting: s.parked != nil, Changed: len(s.changed) + len(s.backlog)}
}

// hasChanges reports whether an incremental response must contain an answer. The last stable offset moves only with one of the other two.
func (p *sessionPartition) hasChanges(answer *wire.FetchPartition) bool {
	return !p.offsetsSent ||
		p.highWatermark != answer.HighWatermark ||
		p.logStartOffset != answer.LogStartOffset ||
		answer.Records != nil ||
		answer.ErrorCode != 0 ||
		answer.Diverging != nil ||
		answer.PreferredReadReplica >= 0
}

// noteAnswer stores what an answer says, and reports whether it has changes.
func (p *sessionPartition) noteAnswer(answer *wire.FetchPartition) (isNews bool) {
	isNews = p.hasChanges(answer)
	// The first answer after an error counts as changed whatever its offsets are: OFFSET_MOVED_TO_TIERED_STORAGE comes with the real ones.
	// Nor does a follower take over the offsets that come with a diverging epoch.
	p.offsetsSent = answer.ErrorCode == 0 && answer.Diverging == nil
	p.highWatermark = answer.HighWatermark
	p.logStartOffset = answer.LogStartOffset
	return isNews
}
