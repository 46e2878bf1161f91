package fetch

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Session epochs with a special meaning.
const (
	initialEpoch int32 = 0  // a full request that creates a session
	finalEpoch   int32 = -1 // a full request that closes the session, or that needs none
)

// evictAfter is how long a session is protected from eviction.
const evictAfter = 2 * time.Minute

// sessionCache holds the sessions of all connections.
type sessionCache struct {
	slots int
	now   func() time.Time
	newID func() int32

	mu       sync.Mutex
	sessions map[int32]*session
}

func newSessionCache(slots int, now func() time.Time, newID func() int32) *sessionCache {
	return &sessionCache{slots: slots, now: now, newID: newID, sessions: make(map[int32]*session)}
}

// begin finds the session of a request and updates it. s is nil if the request has no session. create reports that the
// response may create one.
func (c *sessionCache) begin(body *kmsg.FetchRequest) (s *session, create bool, err *kerr.Error) {
	if body.Version < versionSessions {
		return nil, false, nil
	}
	if body.SessionEpoch == initialEpoch || body.SessionEpoch == finalEpoch {
		if body.SessionID != 0 {
			c.drop(body.SessionID)
		}
		return nil, body.SessionEpoch == initialEpoch, nil
	}
	now := c.now()
	s = c.use(body.SessionID, now)
	if s == nil {
		return nil, false, kerr.FetchSessionIDNotFound
	}
	empty, err := s.accept(body, now)
	if err != nil {
		return nil, false, err
	}
	if empty {
		c.drop(s.id)
		return nil, false, nil
	}
	return s, false, nil
}

// use returns the session with this id, or nil, and protects it from eviction.
func (c *sessionCache) use(id int32, now time.Time) *session {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.sessions[id]
	if s != nil {
		s.lastUsed = now
	}
	return s
}

// drop ends the session with this id, if there is one.
func (c *sessionCache) drop(id int32) {
	c.mu.Lock()
	s := c.sessions[id]
	delete(c.sessions, id)
	c.mu.Unlock()
	if s != nil {
		s.close()
	}
}

// add gives a new session its id. It returns 0 if there is no room: the client then continues with full requests.
func (c *sessionCache) add(s *session) int32 {
	now := c.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.sessions) >= c.slots {
		evicted := c.evict(now, len(s.partitions))
		// Followers always get a session: there are few of them, and without sessions replication would slow down the
		// whole cluster.
		if !evicted && !s.isFollower() {
			return 0
		}
	}
	for s.id == 0 || c.sessions[s.id] != nil {
		s.id = c.newID()
	}
	s.created = now
	s.lastUsed = now
	c.sessions[s.id] = s
	return s.id
}

// evict makes room for a session with size partitions, and reports whether it could. It removes the session that was unused for longest,
// if that is longer than evictAfter, or else the smallest one, if it is smaller than the new one and older than evictAfter. It removes
// only sessions of clients, which need no close. The caller holds c.mu.
func (c *sessionCache) evict(now time.Time, size int) bool {
	var oldest, smallest *session
	for _, s := range c.sessions {
		if s.isFollower() {
			continue
		}
		if oldest == nil || s.lastUsed.Before(oldest.lastUsed) {
			oldest = s
		}
		if now.Sub(s.created) <= evictAfter {
			continue
		}
		if smallest == nil || len(s.partitions) < len(smallest.partitions) {
			smallest = s
		}
	}
	switch {
	case oldest != nil && now.Sub(oldest.lastUsed) > evictAfter:
		delete(c.sessions, oldest.id)
		return true
	case smallest != nil && len(smallest.partitions) < size:
		delete(c.sessions, smallest.id)
		return true
	}
	return false
}

func (c *sessionCache) all() []*session {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.sessions))
}
