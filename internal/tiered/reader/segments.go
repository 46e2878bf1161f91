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
	// segmentOverhead estimates the memory of a cache entry before its segment is opened.
	segmentOverhead = 1 << 10
	// segmentIdleTime is how long a segment that nobody reads stays in the cache.
	segmentIdleTime = 2 * time.Minute
	// abortedTxnBytes is the size of a logfile.AbortedTxn.
	abortedTxnBytes = 32
)

// segmentKey identifies a remote segment in the cache. The objects of a complete segment never
// change, so cached data never becomes stale.
type segmentKey struct {
	topicID, id metadata.UUID
	partition   int32
}

func keyOf(s tiered.Segment) segmentKey {
	return segmentKey{topicID: s.Partition.TopicID, id: s.ID, partition: s.Partition.Index}
}

// contents holds the manifest and the indexes of an opened segment. It is immutable.
type contents struct {
	*layout.Opened
	offsets log.OffsetIndex
	times   log.TimeIndex
	aborted []logfile.AbortedTxn
	bytes   int64 // estimated memory use
}

// segment is the cache entry of a remote segment.
type segment struct {
	tiered.Segment // immutable

	contents *contents // nil until the segment is opened
	pages    map[int64]*page
	later    laterAborts
	// lostUnread is true if a page was evicted before it was read, which suggests a slow consumer.
	lostUnread bool

	opener *job           // the queued or running job that opens the segment
	queued map[int64]*job // downloads not yet started, keyed by their first page
	jobs   int            // number of queued or running jobs that pin this entry

	openFailure  failure
	pageFailures map[int64]failure
	badReads     map[int64]badRead // keyed by the offset of the read

	element *list.Element // position in segmentCache.byUse; nil after eviction
	cost    int64
	used    time.Time
	leased  time.Time // when the last job for this segment ended
}

// segmentCache caches the manifests and indexes of remote segments, within a memory limit. Evicting
// a segment also drops its cached records.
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

// recount updates the memory accounting after the size of an entry has changed.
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

// trim evicts segments until the cache is within its limit. It keeps a segment if:
//
//   - the time since its last use is less than the idle argument;
//   - a download for it is queued or running; or
//   - a download has just ended, and the consumer may not have read the data yet.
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

// unload drops the loaded pages and indexes of a segment, so that they are downloaded again.
func (c *segmentCache) unload(s *segment) {
	for _, p := range s.pages {
		if p.loader == nil {
			c.pages.drop(p)
		}
	}
	s.contents = nil
	c.recount(s)
}
