package reader

import (
	"container/list"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
	"gregor/internal/tiered/layout"
)

const (
	// segmentOverhead is about what a segment takes in the cache before it is opened.
	segmentOverhead = 1 << 10
	// segmentIdleTime is how long a segment that nobody reads stays in the cache.
	segmentIdleTime = 2 * time.Minute
	// abortedTxnBytes is the size of a logfile.AbortedTxn.
	abortedTxnBytes = 32
)

// segmentKey names a copy of a segment. The objects of a copy with a manifest never change, so nothing cached under it gets outdated.
type segmentKey struct {
	topicID, id metadata.UUID
	partition   int32
}

func keyOf(s tiered.Segment) segmentKey {
	return segmentKey{topicID: s.Partition.TopicID, id: s.ID, partition: s.Partition.Index}
}

// contents is what opening a segment loads. It is immutable.
type contents struct {
	*layout.Opened
	offsets log.OffsetIndex
	times   log.TimeIndex
	aborted []logfile.AbortedTxn
	bytes   int64 // of memory
}

// segment is what the reader has of a remote segment.
type segment struct {
	tiered.Segment // immutable

	contents *contents // nil until it is opened
	pages    map[int64]*page
	later    laterAborts
	// lostUnread says that a page was evicted before anybody had read it: its consumer may be slower than a lease.
	lostUnread bool

	opener *job           // queued or running
	queued map[int64]*job // downloads that have not begun, by the first page that they need
	jobs   int            // queued or running, that load something of it or for it

	openFailure  failure
	pageFailures map[int64]failure
	badReads     map[int64]badRead // by offset

	element *list.Element // nil once it is evicted
	cost    int64
	used    time.Time
	leased  time.Time // when its last job ended
}

// segmentCache keeps the opened segments within a limit. Evicting a segment drops its pages.
type segmentCache struct {
	limit int64
	used  int64
	pages *pageCache
	byKey map[segmentKey]*segment
	byUse list.List // least recently used first
}

// get returns the entry of a segment, and makes one if there is none.
func (c *segmentCache) get(described tiered.Segment, now time.Time) *segment {
	s := c.byKey[keyOf(described)]
	if s == nil {
		c.trim(now, activePeriod)
		s = &segment{Segment: described, pages: map[int64]*page{}}
		s.element = c.byUse.PushBack(s)
		c.byKey[keyOf(described)] = s
		c.recount(s)
	}
	s.used = now
	c.byUse.MoveToBack(s.element)
	return s
}

// recount is called when the memory of a segment has changed.
func (c *segmentCache) recount(s *segment) {
	if s.element == nil {
		return
	}
	c.used -= s.cost
	s.cost = segmentOverhead + abortedTxnBytes*int64(len(s.later.txns))
	if s.contents != nil {
		s.cost += s.contents.bytes
	}
	c.used += s.cost
}

// trim evicts segments until the cache is within its limit. It evicts only those that have not been used for idle.
// Like a page, a segment also has a lease after a job has loaded something for it.
func (c *segmentCache) trim(now time.Time, idle time.Duration) {
	for element := c.byUse.Front(); element != nil && c.used > c.limit; {
		s := element.Value.(*segment)
		element = element.Next()
		if now.Sub(s.used) < idle {
			break
		}
		if s.jobs == 0 && now.Sub(s.leased) >= unreadLease {
			c.evict(s)
		}
	}
}

func (c *segmentCache) expire(now time.Time) {
	for _, s := range c.byKey {
		if s.jobs == 0 && now.Sub(s.used) >= segmentIdleTime {
			c.evict(s)
		}
	}
}

func (c *segmentCache) evict(s *segment) {
	c.unload(s)
	c.byUse.Remove(s.element)
	s.element = nil
	delete(c.byKey, keyOf(s.Segment))
	c.used -= s.cost
}

// unload forgets all that has arrived from the store, so that it is fetched again.
func (c *segmentCache) unload(s *segment) {
	for _, p := range s.pages {
		if p.loader == nil {
			c.pages.drop(p)
		}
	}
	s.contents = nil
	c.recount(s)
}
