package reader

import (
	"errors"
	"iter"

	"gregor/internal/storage/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// A leader may crash after it has uploaded a lost segment again, but before the catalog marks the
// new copy as finished. If such a copy can be opened, it is complete, because its manifest was
// written last. So reads can fall back to that copy.

// copiesOf yields the segments, in any state, that contain the lineage's records in [from, end).
func copiesOf(view catalog.View, lineage catalog.Lineage, from, end int64) iter.Seq[tiered.Segment] {
	return func(yield func(tiered.Segment) bool) {
		for s := range view.Holding(from) {
			if lineage.ValidEnd(s) >= end && !yield(s) {
				return
			}
		}
	}
}

// useAnyCopy calls use with finished, the segment that the catalog lists as fully uploaded. If that
// segment is missing or damaged at offset, it tries the other uploads of the same records. It never
// waits for the retry of another upload that has already failed: if all were lost, the read would
// wait for each in turn and never fail.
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

// seemsLost reports whether pending and err, the result of reading a segment, show that the segment
// is missing or damaged, or that the read waits to retry after such a failure. Damage in parts that
// the read does not need is ignored.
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
