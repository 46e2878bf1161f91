package log

import (
	"math"
	"sync/atomic"

	"gregor/internal/protocol/record"
)

// Plenty is the result of Gauge.Measure if waiting is pointless, because the read would stop at the
// end of a sealed segment, or would fail.
const Plenty = math.MaxInt64

// Gauge counts the bytes that a waiting fetch could read from one offset of one log. It remembers
// the positions of the offset and of the last limit, so it must not be used after a truncation. The
// zero Gauge is ready, and goroutines may share it.
type Gauge struct{ from, to knownPosition }

// knownPosition caches a relative offset in its upper 32 bits, and the position of that offset's
// batch in its lower 32 bits. The zero value is valid, because every segment begins at position 0.
type knownPosition struct{ atomic.Int64 }

// Measure returns the exact number of bytes that a Read without a size limit would return, or
// Plenty. If mayBlock is false, it waits for neither a lock nor the disk, and returns ok=false if
// it would have to. Near the end of the log, it normally does not have to.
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

// find returns the position at which the batches below offset end, and caches it.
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
