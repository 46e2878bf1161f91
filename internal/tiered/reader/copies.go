package reader

import (
	"errors"
	"iter"

	"gregor/internal/storage/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// If the remote store loses a segment, the leader uploads it again. The leader may crash before it
// records that this upload has finished. Reads can still use the new upload if it can be opened:
// its manifest is written last, so it must be complete.

// copiesOf yields the remote segments that contain the offsets [from, end), whatever their upload
// state. It skips segments whose leader epochs differ from those of the log, which are given by
// lineage.
func copiesOf(view catalog.View, lineage catalog.Lineage, from, end int64) iter.Seq[tiered.Segment] {
	return func(yield func(tiered.Segment) bool) {
		for s := range view.Holding(from) {
			if lineage.ValidEnd(s) >= end && !yield(s) {
				return
			}
		}
	}
}

// useAnyCopy passes a remote segment to the use callback. It starts with the finished argument, a
// segment that is recorded as fully uploaded. If that segment is missing or damaged at offset, it
// tries the other uploads of the same records.
//
// If one of those has already failed and is waiting for a retry, it is skipped. Otherwise, if all
// uploads were lost, the read would wait for each in turn and never fail.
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

// seemsLost reports whether a read shows that a segment is missing from the remote store, or is
// damaged there. The pending and err arguments are the results of that read.
//
// If the read is still waiting, seemsLost checks the earlier failures to read the segment. It
// ignores damage in parts that this read does not need.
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
