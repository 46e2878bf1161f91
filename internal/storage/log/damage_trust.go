package log

import (
	"cmp"
	"math"
	"slices"
	"sync/atomic"
)

// verifiedRanges records which bytes of a segment are known to be intact. Batches that this process wrote, or that a recovery read, were
// checked then. Other batches are checked before the first reader gets them, so that a flipped bit is never served. All bytes
// at and after position from are trusted, so a reader at the log's end only compares one number.
type verifiedRanges struct {
	from atomic.Int64 // bytes at and after this position are trusted
	// transactional: the segment has, or may have, transactional records among those that were checked or written.
	transactional atomic.Bool
	spans         []span    // checked ranges below from; ascending, not adjacent; guarded by the segment's mu
	damaged       []*Damage // damaged ranges, ascending; guarded by the segment's mu
	holes         bool      // the indexes were built without the damaged batches; guarded by the segment's mu

	published atomic.Pointer[[]*Damage] // a copy of damaged for those who must not wait for mu, which is held to read an index
}

// publish is called after each change of damaged. mu is held.
func (t *verifiedRanges) publish() {
	if len(t.damaged) == 0 {
		t.published.Store(nil)
		return
	}
	t.published.Store(new(slices.Clone(t.damaged)))
}

// span is a range of positions.
type span struct{ from, to int64 }

// trustedTo returns where the trusted bytes end that begin at a position: at that position if there are none, at MaxInt64 if all are.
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

// markVerified adds a range to the checked ones. When all bytes are checked, the list is not needed any more.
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
		t.spans = slices.Delete(t.spans, 1, 2) // it is checked again with the next read
	}
	if from == 0 && to >= t.from.Load() {
		t.spans = nil
		t.from.Store(0)
	}
}

// maxSpans limits the list when readers read at random positions.
const maxSpans = 64

// forgetChecked forgets the checked ranges of a segment that nobody read for long: the next read comes from the disk. mu is
// held.
func (s *segment) forgetChecked() {
	s.trust.spans = nil
	s.trust.from.Store(s.size.Load())
}

// cut updates the ranges after the segment was truncated at a position, where the log now ends at an offset. mu is held.
func (t *verifiedRanges) cut(position, offset int64) {
	t.from.Store(min(t.from.Load(), position))
	t.damaged = slices.DeleteFunc(t.damaged, func(d *Damage) bool { return d.Position >= position })
	for i, d := range t.damaged { // the next records must not fall into a damaged range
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

// window returns the range between damaged ones that holds an offset, and the first offset of that range. bad is set if the
// offset lies in a damaged range. mu is held.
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

// at returns the damage that starts at a position. mu is held.
func (t *verifiedRanges) at(position int64) *Damage {
	for _, d := range t.damaged {
		if d.Position == position {
			return d
		}
	}
	return nil
}

// around returns the damage that includes a position, or nil. It needs no lock.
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
