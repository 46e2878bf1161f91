package fetch

import (
	"maps"
	"math"
	"slices"
	"sync"
	"time"
)

// Session epochs with a special meaning.
const (
	initialEpoch int32 = 0  // a full request that creates a session
	finalEpoch   int32 = -1 // a full request that closes its session, or uses no session
)

const (
	// evictAfter is how long a client's session is protected from eviction.
	evictAfter = 2 * time.Minute
	// maxFollowerIdle is how long a follower's session must be unused before it may be dropped.
	maxFollowerIdle = time.Minute
	// searchAgainAfter is how long the cache remembers that a search found no session to evict. A
	// search visits all sessions, and a client without a session would otherwise trigger one with
	// every fetch.
	searchAgainAfter = time.Second
)

// sessionCache holds the sessions of all connections.
type sessionCache struct {
	slots int
	now   func() time.Time
	newID func() int32

	mu        sync.RWMutex
	sessions  map[int32]*session
	followers []*session // the subset of sessions that belong to followers
	reserved  int        // slots for sessions that are being built
	searched  time.Time  // when a search last found nothing to evict
	// tooSmall caches the result of the last failed search for a session to evict. A new session
	// with at most this many partitions is too small to evict any other.
	tooSmall int64
}

func newSessionCache(slots int, now func() time.Time, newID func() int32) *sessionCache {
	return &sessionCache{slots: slots, now: now, newID: newID, sessions: make(map[int32]*session)}
}

// use returns the session with this id, or nil. It marks the session as recently used.
func (c *sessionCache) use(id int32) *session {
	now := c.now()
	c.mu.RLock()
	defer c.mu.RUnlock()
	s := c.sessions[id]
	if s != nil {
		s.usedAfter.Store(int64(now.Sub(s.created)))
	}
	return s
}

func (s *session) lastUsed() time.Time { return s.created.Add(time.Duration(s.usedAfter.Load())) }

// drop ends the session with this id, if there is one.
func (c *sessionCache) drop(id int32) {
	c.mu.Lock()
	s := c.sessions[id]
	delete(c.sessions, id)
	if s != nil && s.isFollower() {
		c.followers = slices.DeleteFunc(c.followers, func(other *session) bool { return other == s })
	}
	c.mu.Unlock()
	if s != nil {
		s.close()
	}
}

// create adds a session with size partitions to the cache, and returns its id. It calls build to
// construct the session. It returns 0 if the cache is full, and the client then continues with full
// requests. Followers always get a session: there are few of them, and without sessions replication
// would slow down the whole cluster.
func (c *sessionCache) create(follower bool, size int, build func() *session) int32 {
	now := c.now()
	if follower {
		c.dropIdleFollowers(now)
	}
	evicted, hasRoom := c.makeRoom(now, int64(size))
	if evicted != nil {
		evicted.close()
	}
	if !hasRoom && !follower {
		return 0
	}
	s := build()
	c.mu.Lock()
	defer c.mu.Unlock()
	if follower {
		c.followers = append(c.followers, s)
	}
	if hasRoom {
		c.reserved--
	}
	for s.id == 0 || c.sessions[s.id] != nil {
		s.id = c.newID()
	}
	s.created = now
	c.sessions[s.id] = s
	return s.id
}

// makeRoom tries to reserve a cache slot for a session with size partitions. If it evicts another
// session, the caller must close that session.
func (c *sessionCache) makeRoom(now time.Time, size int64) (evicted *session, hasRoom bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.sessions)+c.reserved >= c.slots {
		evicted = c.evictable(now, size)
		if evicted == nil {
			return nil, false
		}
		delete(c.sessions, evicted.id)
	}
	c.reserved++
	return evicted, true
}

// evictable returns the consumer session to evict for a new session, or nil. The size argument is
// the new session's number of partitions. The candidates are, in this order:
//  1. The least recently used session, if it has been idle for longer than evictAfter.
//  2. The smallest session older than evictAfter, if it is smaller than the new session.
//
// The caller holds c.mu.
func (c *sessionCache) evictable(now time.Time, size int64) *session {
	if size <= c.tooSmall && now.Sub(c.searched).Abs() < searchAgainAfter {
		return nil
	}
	var oldest, smallest *session
	least := int64(math.MaxInt64)
	for _, s := range c.sessions {
		if s.isFollower() {
			continue
		}
		if oldest == nil || s.lastUsed().Before(oldest.lastUsed()) {
			oldest = s
		}
		if n := s.size.Load(); n < least && now.Sub(s.created) > evictAfter {
			smallest = s
			least = n
		}
	}
	switch {
	case oldest != nil && now.Sub(oldest.lastUsed()) > evictAfter:
		return oldest
	case least < size:
		return smallest
	}
	c.searched = now
	c.tooSmall = least
	return nil
}

// dropIdleFollowers closes the fetch sessions that followers have abandoned. That happens when a
// follower disconnects between two fetches.
func (c *sessionCache) dropIdleFollowers(now time.Time) {
	for _, s := range c.followersWith(func(s *session) bool { return now.Sub(s.lastUsed()) > maxFollowerIdle }) {
		if !s.state().Waiting {
			c.drop(s.id)
		}
	}
}

func (c *sessionCache) ofFollower(id int32) []*session {
	return c.followersWith(func(s *session) bool { return s.followerID == id })
}

func (c *sessionCache) followersWith(match func(*session) bool) (found []*session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.followers {
		if match(s) {
			found = append(found, s)
		}
	}
	return found
}

func (c *sessionCache) all() []*session {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.sessions))
}
