package log

import (
	"cmp"
	"math"
	"slices"
	"sync/atomic"
)

// verifiedRanges records which bytes of a segment are known to be intact. Batches that this process
// has written or recovered count as intact. All other batches are verified before their first read,
// so that a flipped bit is never served.
//
// A read near the end of the log is cheap: it only compares its position with verifiedRanges.from.
type verifiedRanges struct {
	from atomic.Int64 // bytes from this file position on need no verification
	// transactional is true once a transactional batch has been written to the segment, or found in
	// it.
	transactional atomic.Bool
	// spans lists the verified byte ranges below verifiedRanges.from, sorted and merged. segment.mu
	// guards it.
	spans   []span
	damaged []*Damage // damaged ranges, ascending; guarded by the segment's mu
	// holes is true if the segment's indexes omit the damaged batches. segment.mu guards it.
	holes bool

	// published is a copy of verifiedRanges.damaged that can be read without segment.mu. Some
	// readers must not wait for that lock, because it may be held during disk I/O.
	published atomic.Pointer[[]*Damage]
}

// publish makes the list of damaged ranges visible to readers that take no lock. Call it after each
// change of t.damaged. segment.mu is held.
func (t *verifiedRanges) publish() {
	if len(t.damaged) == 0 {
		t.published.Store(nil)
		return
	}
	t.published.Store(new(slices.Clone(t.damaged)))
}

// span is the byte range [from, to) of a segment file.
type span struct{ from, to int64 }

// trustedTo returns how far the segment is known to be intact, starting at the given file position.
// It returns that same position if the byte there is unverified, and MaxInt64 if the rest of the
// segment is intact.
func (s *segment) trustedTo(from int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	to := from
	for _, p := range s.trust.spans {
		if p.from <= from && from < p.to {
			to = p.to
		}
	}
	if to >= s.trust.from.Load() {
		return math.MaxInt64
	}
	return to
}

// markVerified records that the bytes in [from, to) are intact. Once the whole segment is verified,
// it drops the list of spans.
func (s *segment) markVerified(from, to int64) {
	own := s.trust.from.Load()
	to = min(to, own)
	if from >= to {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &s.trust
	t.spans = slices.DeleteFunc(t.spans, func(p span) bool {
		touches := p.from <= to && from <= p.to
		if touches {
			from, to = min(from, p.from), max(to, p.to)
		}
		return touches
	})
	at, _ := slices.BinarySearchFunc(t.spans, from, func(p span, from int64) int { return cmp.Compare(p.from, from) })
	t.spans = slices.Insert(t.spans, at, span{from, to})
	if len(t.spans) > maxSpans {
		t.spans = slices.Delete(t.spans, 1, 2) // The dropped range is verified again when it is next read.
	}
	if from == 0 && to >= t.from.Load() {
		t.spans = nil
		t.from.Store(0)
	}
}

// maxSpans limits how many verified byte ranges a segment remembers. Each read at a random position
// can add one.
const maxSpans = 64

// forgetChecked marks an idle segment as unverified, so that the next read checks its batches
// again. That read will probably come from the disk instead of the page cache, and the bytes on
// disk may be damaged. mu is held.
func (s *segment) forgetChecked() {
	s.trust.spans = nil
	s.trust.from.Store(s.size.Load())
}

// cut forgets the verified and the damaged byte ranges beyond position, after the segment file was
// truncated there. The offset argument is the new log end offset. segment.mu is held.
func (t *verifiedRanges) cut(position, offset int64) {
	t.from.Store(min(t.from.Load(), position))
	t.damaged = slices.DeleteFunc(t.damaged, func(d *Damage) bool { return d.Position >= position })
	// Shorten the damaged ranges, so that they do not cover the records appended next.
	for i, d := range t.damaged {
		shorter := *d
		shorter.End = min(d.End, position)
		shorter.EndOffset = min(d.EndOffset, offset)
		t.damaged[i] = &shorter
	}
	t.publish()
	t.spans = slices.DeleteFunc(t.spans, func(p span) bool { return p.from >= position })
	for i := range t.spans {
		t.spans[i].to = min(t.spans[i].to, position)
	}
}

// window finds the undamaged part of the segment file around an offset. It returns that part's byte
// range [lo, hi) and its first offset. If the offset itself lies in known damage, the last result
// describes the damage. segment.mu is held.
func (t *verifiedRanges) window(base, offset, size int64) (lo, hi, first int64, bad *Damage) {
	first = base
	for _, d := range t.damaged {
		if offset < d.Offset {
			return lo, min(size, d.Position), first, nil
		}
		if offset < d.EndOffset {
			return lo, lo, first, d
		}
		lo, first = d.End, d.EndOffset
	}
	return lo, size, first, nil
}

// at returns the damaged range that starts at a file position, or nil. segment.mu is held.
func (t *verifiedRanges) at(position int64) *Damage {
	for _, d := range t.damaged {
		if d.Position == position {
			return d
		}
	}
	return nil
}

// around returns the damaged range that contains a file position, or nil. It needs no lock.
func (t *verifiedRanges) around(position int64) *Damage {
	if list := t.published.Load(); list != nil {
		for _, d := range *list {
			if d.Position <= position && position < d.End {
				return d
			}
		}
	}
	return nil
}
