package log

import (
	"math"
	"sync/atomic"

	"gregor/internal/protocol/record"
)

// Plenty is what a Gauge reports if waiting cannot enlarge a read: the read would end with its segment, or fail.
const Plenty = math.MaxInt64

// Gauge counts the bytes that a waiting fetch could read from one offset of one log. It remembers the positions of the offset and of
// the last limit, so it must not be used after a truncation. The zero Gauge is ready, and goroutines may share it.
type Gauge struct{ from, to knownPosition }

// knownPosition holds an offset, relative to its segment, in the upper half, and the position of its batch in the lower half. Zero is
// true of every segment.
type knownPosition struct{ atomic.Int64 }

// Measure returns exactly how many bytes a Read without a maximum would return, or Plenty. Without mayBlock it waits for neither a
// lock nor the disk, and ok is false if that was not enough. It is enough near the end of a log.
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

// find returns where the batches below an offset end.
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
