package log

import (
	"math"
	"sync/atomic"

	"gregor/internal/protocol/record"
)

// Plenty is a byte count that satisfies any fetch. Gauge.Measure returns it if waiting for more
// data is pointless: the read would stop at the end of a sealed segment anyway, or would fail.
const Plenty = math.MaxInt64

// Gauge counts the bytes that are available to a waiting fetch in one log. It caches the file
// positions at which these bytes begin and end, so it must not be used after a truncation. The zero
// value is ready to use, and is safe for concurrent use.
type Gauge struct{ from, to knownPosition }

// knownPosition caches the file position of one offset in a segment. The upper 32 bits hold the
// offset relative to the segment's base, and the lower 32 bits the position. The zero value is
// valid, because the base offset is at position 0.
type knownPosition struct{ atomic.Int64 }

// Measure returns the exact number of bytes that a fetch without a size limit could read between
// the two offsets. It returns the constant Plenty if the fetch has no reason to wait for more.
//
// Measure may have to wait for a lock or the disk, though rarely for offsets near the end of the
// log. If mayBlock is false, it returns ok=false instead of waiting.
func (g *Gauge) Measure(l *Log, offset, limit int64, mayBlock bool) (bytes int64, ok bool) {
	if offset >= limit {
		return 0, true
	}
	list := *l.segments.Load()
	i := floor(list, offset)
	if i < 0 || i+1 < len(list) && list[i+1].base <= limit {
		return Plenty, true
	}
	from, hasFrom := g.from.find(list[i], offset, mayBlock)
	to, hasTo := g.to.find(list[i], limit, mayBlock)
	if !hasFrom || !hasTo {
		return Plenty, mayBlock
	}
	return to - from, true
}

// find returns the file position just after the last batch that lies entirely below the given
// offset. It caches the result.
func (k *knownPosition) find(s *segment, offset int64, mayBlock bool) (position int64, ok bool) {
	relative := offset - s.base
	if known := k.Load(); known>>32 == relative {
		return known & math.MaxUint32, true
	}
	if s.mu.TryLock() {
		position, ok = s.recent.positionOf(relative)
		s.mu.Unlock()
	}
	if !ok && mayBlock {
		var err error
		position, err = s.headersNear(offset, s.size.Load(), func(b record.Batch) bool { return b.LastOffset() < offset })
		ok = err == nil
	}
	if ok {
		k.Store(relative<<32 | position)
	}
	return position, ok
}
