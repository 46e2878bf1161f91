package fetch

import (
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/protocol/fetchstream"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// session is the state that the broker keeps between the fetches of one consumer or follower
// (KIP-227). The client sends only changed positions, and the broker answers only for changed
// partitions.
//
// Partitions are read in ascending order of their turn numbers. A partition that returned records
// gets the highest number, so that it cannot starve the other partitions when responses are full.
type session struct {
	id         int32
	byID       bool
	followerID int32        // the follower's broker id, or noFollower for a consumer
	size       atomic.Int64 // len(partitions), readable without mu
	stream     *stream      // nil unless the follower may keep several requests waiting
	created    time.Time
	usedAfter  atomic.Int64 // the nanoseconds from created to the last use
	inbox      inbox

	mu         sync.Mutex // guards the fields below, and every sessionPartition
	epoch      int32      // the session epoch that the next request must carry
	requestNo  int        // counts the accepted requests, and so identifies the newest
	view       view       // the request-wide parameters of the last request
	closed     bool
	partitions map[ident.PartitionKey]*sessionPartition
	lastTurn   int64
	served     int // how many partitions had records in the last response

	changed []*sessionPartition // the partitions that the next read must visit
	backlog backlog
	parked  *poll // the waiting long poll; nil if there is none
}

// view contains the request-wide parameters that affect the result of reading a partition.
type view struct {
	access      Access
	committed   bool
	client      replica.ClientRead
	version     int16
	brokerEpoch int64 // the follower's broker epoch; 0 for a consumer
}

// sessionPartition is a partition of a session: the requested position, and the offsets in the last
// response.
type sessionPartition struct {
	session *session
	key     ident.PartitionKey
	turn    int64

	position
	// positions counts how often the client has sent a fetch position. If the count changes during
	// a read, the result of that read is stale.
	positions int32

	// offsetsSent is true if the client has received highWatermark and logStartOffset. It is false
	// after a response with an error or a diverging epoch, in which clients ignore them.
	offsetsSent    bool
	highWatermark  int64
	logStartOffset int64

	replica *replica.Partition // the replica at the last read; nil if the partition is unknown or denied
	watch   watch
	// refusal is the authorization or tiered storage error of the last read. If the same Fetch
	// request reads the partition again, it gets this error without a new attempt.
	refusal   error
	refusedIn int  // the number of the request to which refusal applies
	inBacklog int  // the index in session.backlog plus one, or 0 if not in the backlog
	isChanged bool // the partition is in session.changed
	isInInbox bool // the partition is in session.inbox, whose mutex guards this field
	removed   bool // the partition was removed from the session

	followerPartition
}

func newSession(byID bool, followerID int32) *session {
	return &session{byID: byID, followerID: followerID, epoch: 1, partitions: make(map[ident.PartitionKey]*sessionPartition)}
}

// joinSession handles the fetch session that a request names:
//   - An incremental request applies its changes to the session.
//   - A full request closes the session. If the request asks for a new session, joinSession only
//     sets c.createsSession. The new session is created when the response is built.
func (c *Call) joinSession(body *kmsg.FetchRequest, terms *fetchstream.Request) *kerr.Error {
	if body.Version < versionSessions {
		return nil
	}
	cache := c.service.sessions
	if body.SessionEpoch == initialEpoch || body.SessionEpoch == finalEpoch {
		if body.SessionID != 0 {
			// A consumer must not close a follower's session, which would delay replication.
			if old := cache.use(body.SessionID); old != nil && old.followerID == c.followerID() {
				cache.drop(old.id)
			}
		}
		c.createsSession = body.SessionEpoch == initialEpoch
		return nil
	}
	s := cache.use(body.SessionID)
	if s == nil {
		return kerr.FetchSessionIDNotFound
	}
	previous, err := s.accept(c, body, terms)
	if err != nil {
		return err
	}
	previous.end(woken) // end the previous long poll, because its response must be sent first
	if s.size.Load() == 0 && s.stream == nil {
		cache.drop(s.id)
		return nil
	}
	c.session = s
	return nil
}

// accept checks that a request carries the session's next epoch, and applies its changes. It
// returns the long poll of the previous request, if that poll must end.
func (s *session) accept(c *Call, body *kmsg.FetchRequest, terms *fetchstream.Request) (previous *poll, err *kerr.Error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	// Knowing a session id must not let a consumer use a follower's session. The consumer could
	// store false fetch offsets there. The follower's next incremental fetch would confirm them,
	// and move the high watermark past unreplicated records. Comparing the follower ids is enough,
	// because Serve has authorized every request that claims to come from a follower.
	case s.closed || s.followerID != c.followerID():
		return nil, kerr.FetchSessionIDNotFound
	// The positions of a stream must arrive in order, so they must all come on one connection.
	case c.wantsStream != (s.stream != nil), c.wantsStream && c.follower.Connection != s.stream.connection:
		return nil, kerr.FetchSessionIDNotFound
	case s.epoch != body.SessionEpoch:
		return nil, kerr.InvalidFetchSessionEpoch
	case s.byID != c.byID():
		return nil, kerr.FetchSessionTopicIDError
	}
	s.epoch = nextEpoch(s.epoch)
	s.requestNo++
	c.requestNo = s.requestNo
	eachPosition(body, terms.Modes, s.setPosition)
	for i := range body.ForgottenTopics {
		forgotten := &body.ForgottenTopics[i]
		for _, partition := range forgotten.Partitions {
			s.remove(keyOf(body.Version, forgotten.Topic, forgotten.TopicID, partition))
		}
	}
	s.setView(c.view())
	if s.stream != nil {
		s.noteRequest(c, terms)
		return nil, nil
	}
	previous = s.parked
	s.parked = nil
	return previous, nil
}

// isCurrent reports whether the session is open, and c is the request that may read it: the newest,
// or in a stream the one whose turn it is. The caller holds s.mu.
func (s *session) isCurrent(c *Call) bool {
	if s.stream != nil {
		return !s.closed && s.stream.active == c
	}
	return !s.closed && c.requestNo == s.requestNo
}

// setView stores the parameters of a Fetch request that apply to all its partitions. If they differ
// from those of the previous request, it marks all partitions as changed. The caller holds s.mu.
//
// One of the parameters is a follower's broker epoch, which can change while the session stays
// open. The leader adds a follower to an ISR only if it has a fetch offset from the follower's
// current epoch (KIP-903). The follower does not resend the offsets of idle partitions, so the
// session must report its stored offsets again, with the new epoch.
func (s *session) setView(v view) {
	if s.view == v {
		return
	}
	s.view = v
	for _, p := range s.partitions {
		s.reportAgain(p)
		s.markChanged(p)
	}
}

func nextEpoch(epoch int32) int32 {
	if epoch == math.MaxInt32 {
		return 1
	}
	return epoch + 1
}

// setPosition stores the fetch position of a partition, and adds the partition to the session if
// necessary. The caller holds s.mu.
func (s *session) setPosition(key ident.PartitionKey, at position) {
	p := s.partitions[key]
	onlyConfirms := p != nil && at.mode == fetchstream.Confirm
	if p == nil {
		key.Topic = strings.Clone(key.Topic)
		p = s.add(key)
	}
	wasFlowing := p.mode != fetchstream.Step
	p.position = at
	s.reportAgain(p)
	if onlyConfirms {
		return
	}
	p.positions++
	p.awaitsPosition = false
	p.sentUpTo = 0
	s.markChanged(p)
	if s.stream != nil {
		s.stream.mustRead = true
	}
	// The follower ignores the answers that are still on their way, and so their offsets.
	if wasFlowing || at.mode != fetchstream.Step {
		p.offsetsSent = false
	}
}

// add adds a partition to the session, and schedules it for the next read.
func (s *session) add(key ident.PartitionKey) *sessionPartition {
	p := &sessionPartition{session: s, key: key}
	s.partitions[key] = p
	s.size.Add(1)
	s.moveLast(p)
	return p
}

// moveLast moves a partition to the end of the order in which partitions are read.
func (s *session) moveLast(p *sessionPartition) {
	s.markChanged(p) // takes p out of the backlog heap before its sort key changes
	s.lastTurn++
	p.turn = s.lastTurn
}

func (s *session) remove(key ident.PartitionKey) {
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

// close makes the session stop watching its partitions. New records can then no longer wake a fetch
// that is waiting in the session, so close ends that wait.
func (s *session) close() {
	s.mu.Lock()
	s.closed = true
	for key := range s.partitions {
		s.remove(key)
	}
	parked := s.parked
	waiting := s.stream.takeWaiting()
	s.mu.Unlock()
	parked.end(woken)
	for _, c := range waiting {
		c.replySessionClosed()
	}
}

func (s *session) state() SessionState {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.emptyInbox(s.parked != nil)
	return SessionState{ID: s.id, Waiting: s.parked != nil, Changed: len(s.changed) + len(s.backlog)}
}

// hasChanges reports whether an incremental response must include answer. The last stable offset is
// not compared, because it moves only together with the high watermark or the log start offset.
func (p *sessionPartition) hasChanges(answer *wire.FetchPartition) bool {
	return !p.offsetsSent ||
		p.highWatermark != answer.HighWatermark ||
		p.logStartOffset != answer.LogStartOffset ||
		answer.Records != nil ||
		answer.ErrorCode != 0 ||
		answer.Diverging != nil ||
		answer.PreferredReadReplica >= 0
}

// noteAnswer remembers the offsets that a response sends for this partition. It reports whether the
// answer has anything new for the client.
func (p *sessionPartition) noteAnswer(answer *wire.FetchPartition) (isNews bool) {
	isNews = p.hasChanges(answer)
	// If a response has an error or a diverging epoch, the client ignores its high watermark and
	// log start offset. It does so even if they are valid, as with OFFSET_MOVED_TO_TIERED_STORAGE.
	// So count them as not sent, which makes the next response include the partition.
	p.offsetsSent = answer.ErrorCode == 0 && answer.Diverging == nil
	p.highWatermark = answer.HighWatermark
	p.logStartOffset = answer.LogStartOffset
	return isNews
}
