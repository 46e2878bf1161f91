package reader

import (
	"errors"
	"iter"

	"gregor/internal/storage/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// A leader may die after it has copied lost records again, and before the catalog says so. Such a copy is whole if it opens, because its
// manifest is written last. So it can stand in for the lost one.

// copiesOf yields the segments in all states that have the records of a lineage from one offset up to another.
func copiesOf(view catalog.View, lineage catalog.Lineage, from, end int64) iter.Seq[tiered.Segment] {
	return func(yield func(tiered.Segment) bool) {
		for s := range view.Holding(from) {
			if lineage.ValidEnd(s) >= end && !yield(s) {
				return
			}
		}
	}
}

// useAnyCopy calls use with a finished segment, and if that is lost at an offset, with the others. It never waits for a retry of those, because
// copies that are all lost would then take turns for ever.
func (r *Reader) useAnyCopy(finished tiered.Segment, offset int64, others iter.Seq[tiered.Segment],
	use func(tiered.Segment) (log.Pending, error)) (log.Pending, error) {
	pending, err := use(finished)
	if !r.seemsLost(finished, offset, pending, err) {
		return pending, err
	}
	for s := range others {
		if s.ID == finished.ID {
			continue
		}
		if pending, err := use(s); !r.seemsLost(s, offset, pending, err) {
			return pending, err
		}
	}
	return pending, err
}

// seemsLost reports whether the use of a segment has found it lost, or is pending after an earlier use has. Damage elsewhere does not count.
func (r *Reader) seemsLost(described tiered.Segment, offset int64, pending log.Pending, err error) bool {
	if pending == nil {
		return layout.IsLost(err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.segments.byKey[keyOf(described)]
	if s == nil {
		return false
	}
	var first, after int64
	if j, isJob := pending.(*job); isJob && j.segment == s {
		first, after = pagesOf(j.from, j.upTo)
	}
	for page, f := range s.pageFailures {
		isElsewhere := errors.Is(f.err, layout.ErrCorrupt) && (page < first || page >= after)
		if layout.IsLost(f.err) && !isElsewhere {
			return true
		}
	}
	_, wasBad := s.badReads[offset]
	return wasBad || layout.IsLost(s.openFailure.err)
}
