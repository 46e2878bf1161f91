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
// records that the new upload has finished. So reads also try uploads that are not recorded as
// finished. If an upload has a manifest, it is complete, because the manifest is written last.

// copiesOf yields the remote segments that contain the offsets [from, end), even if their upload is
// not recorded as finished. It skips segments that do not match lineage, the local log's history of
// leader epochs.
func copiesOf(view catalog.View, lineage catalog.Lineage, from, end int64) iter.Seq[tiered.Segment] {
	return func(yield func(tiered.Segment) bool) {
		for s := range view.Holding(from) {
			if lineage.ValidEnd(s) >= end && !yield(s) {
				return
			}
		}
	}
}

// useAnyCopy reads from a segment that may have several copies in the remote store. The callback
// reads one copy. It is first called with the copy whose upload is recorded as finished. If that
// copy is missing or damaged at offset, the others are tried.
//
// useAnyCopy does not wait for a new download of a copy that was already found missing or damaged.
// Otherwise, if all copies were lost, it would wait for one retry after another, and never fail.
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

// seemsLost reports whether a segment appears to be missing or damaged in the remote store. The
// pending and err arguments are the results of an attempt to read it.
//
// If that read is still pending, seemsLost judges by the errors of earlier reads of the segment. It
// ignores damage outside the bytes that the pending read needs.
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
