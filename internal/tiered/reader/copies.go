package reader

import (
	"iter"

	"gregor/internal/log"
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

// useAnyCopy calls use with a finished segment, and if that is lost, with the others. It never waits for a retry of those, because
// copies that are all lost would then take turns for ever.
func (r *Reader) useAnyCopy(finished tiered.Segment, others iter.Seq[tiered.Segment], use func(tiered.Segment) (log.Pending, error)) (log.Pending, error) {
	pending, err := use(finished)
	if !r.seemsLost(finished, pending, err) {
		return pending, err
	}
	for s := range others {
		if s.ID == finished.ID {
			continue
		}
		if pending, err := use(s); !r.seemsLost(s, pending, err) {
			return pending, err
		}
	}
	return pending, err
}

// seemsLost reports whether the use of a segment has found it lost, or is pending after an earlier use has.
func (r *Reader) seemsLost(described tiered.Segment, pending log.Pending, err error) bool {
	if pending == nil {
		return layout.IsLost(err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.segments.byKey[keyOf(described)]
	if s == nil {
		return false
	}
	for _, f := range s.pageFailures {
		if layout.IsLost(f.err) {
			return true
		}
	}
	return layout.IsLost(s.openFailure.err) || len(s.badReads) > 0
}
