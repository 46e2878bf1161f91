package reader

import (
	"slices"
	"time"

	"gregor/internal/tiered"
)

const (
	// maxStreams is how many consumer positions are tracked per partition. Additional consumers
	// need an index lookup for each read.
	maxStreams = 32
	// streamIdleTime is how long the position of an idle consumer is remembered.
	streamIdleTime = 2 * time.Minute
	// activePeriod is how recently a consumer must have read to get a share of the cache.
	activePeriod = 2 * time.Second
)

// place is where a batch begins in a segment.
type place struct {
	position int64
	next     int64 // offset after the previous batch; -1 if the position comes from the index
}

// cursor caches a byte position in a remote segment. A read at or above cursor.offset can start
// scanning there, without an index lookup.
type cursor struct {
	offset   int64
	segment  segmentKey // zero if no file position is cached
	place    place
	streamed int64 // bytes that the consumer has read since its last seek
}

// stream tracks one consumer of a partition. Reads do not identify their client, so a consumer is
// recognized by its offset.
type stream struct {
	// from and to are the start and the end of the previous read. Both are kept, because the next
	// read may repeat or overlap that read.
	from, to cursor
	used     time.Time
	period   int64 // the value of streams.period when the stream was last counted as active
}

// streams tracks the positions of the consumers of all partitions, and counts the active consumers.
type streams struct {
	byPartition map[tiered.Partition][]*stream

	period      int64 // the number of the current period (see below), starting at 1
	periodStart time.Time
	// Time is divided into periods of about activePeriod. These fields count the consumers that
	// have read in the current period and in the previous period.
	current, previous int
}

// find returns the tracked consumer that is reading at offset, and its position in the segment. If
// no consumer matches, it starts tracking a new consumer.
func (all *streams) find(p tiered.Partition, offset int64, now time.Time) (*stream, cursor) {
	s := all.match(p, offset)
	s.used = now
	all.count(s, now)
	if offset == s.to.offset {
		s.from = s.to
	}
	return s, s.from
}

func (all *streams) match(p tiered.Partition, offset int64) *stream {
	known := all.byPartition[p]
	i := slices.IndexFunc(known, func(s *stream) bool { return s.to.offset == offset })
	if i < 0 {
		i = slices.IndexFunc(known, func(s *stream) bool { return s.from.offset <= offset && offset < s.to.offset })
	}
	if i >= 0 {
		return known[i]
	}
	s := &stream{from: cursor{offset: offset}, to: cursor{offset: offset}}
	if len(known) < maxStreams {
		all.byPartition[p] = append(known, s)
		return s
	}
	oldest := slices.MinFunc(known, func(a, b *stream) int { return a.used.Compare(b.used) })
	known[slices.Index(known, oldest)] = s
	return s
}

func (all *streams) count(s *stream, now time.Time) {
	if age := now.Sub(all.periodStart); age >= activePeriod {
		all.previous = all.current
		if age >= 2*activePeriod {
			all.previous = 0
		}
		all.current = 0
		all.period++
		all.periodStart = now
	}
	if s.period != all.period {
		s.period = all.period
		all.current++
	}
}

// active returns the number of consumers that have read recently, but at least 1.
func (all *streams) active() int64 { return int64(max(1, all.current, all.previous)) }

func (all *streams) expire(now time.Time) {
	for p, known := range all.byPartition {
		known = slices.DeleteFunc(known, func(s *stream) bool { return now.Sub(s.used) >= streamIdleTime })
		if len(known) == 0 {
			delete(all.byPartition, p)
		} else {
			all.byPartition[p] = known
		}
	}
}
