package tasks

import (
	"cmp"
	"context"
	"errors"

	"gregor/internal/storage/objstore"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// withoutRenewals filters due, the segments to delete. It spares the unfinished uploads that may
// belong to a renewal, which uploads a lost remote segment again. Such an upload looks redundant in
// the catalog, because finished copies cover its records. But its deletion may be recorded much
// later, when it has finished and both the lost copy and the local segment are gone. So the
// finished copies must first be found readable.
//
// That check alone is not enough, because an old copy may appear lost to the renewal and intact to
// this step. However, a renewal relies only on copies that its own broker finished while it was the
// leader. This broker has just confirmed its leadership, and can finish only its newest copy. So no
// renewal can come to rely on any other copy that is still unfinished in a later view.
func (t *Tasks) withoutRenewals(ctx context.Context, p *partition, f facts, due []tiered.Segment) ([]tiered.Segment, error) {
	var safe, unfinished []tiered.Segment
	newest := p.newestCopy.Load()
	for _, s := range due {
		switch {
		case s.State != tiered.CopyStarted || isNotice(s) || s.Last < f.lineage.Start:
			safe = append(safe, s)
		case newest != nil && *newest == s.ID:
			t.copies.add(p.id) // the CopyFinished record may have to be sent again
		default:
			unfinished = append(unfinished, s)
		}
	}
	if len(unfinished) == 0 {
		return safe, nil
	}
	later, err := t.currentView(ctx, p.id)
	if err != nil {
		return safe, err
	}
	for _, s := range unfinished {
		if now, found := later.Get(s.First, s.ID); !found || now.State != tiered.CopyStarted {
			continue
		}
		err := t.probeOthers(ctx, f, s)
		if err == nil {
			safe = append(safe, s)
		} else if !layout.IsLost(err) {
			return safe, err
		}
	}
	return safe, nil
}

// probeOthers checks that the store can serve the finished segments that overlap an unfinished
// upload.
func (t *Tasks) probeOthers(ctx context.Context, f facts, unfinished tiered.Segment) error {
	for s := range f.view.From(f.lineage, max(unfinished.First, f.lineage.Start)) {
		if s.First > unfinished.Last {
			break
		}
		if err := t.probe(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// withoutLastCopies filters due, the segments to delete. It spares segments whose deletion was
// interrupted, and that have since become the last copy of some records. The deletion of a failed
// upload begins while the records are still on local disks. By the time it resumes, both the disks
// and the finished copy may be lost.
func (t *Tasks) withoutLastCopies(ctx context.Context, view catalog.View, due []tiered.Segment) (safe []tiered.Segment, err error) {
	// After one probe fails, cancel the remaining probes instead of waiting for each. Segments that
	// need no probe are still deleted.
	ctx, stopProbing := context.WithCancel(ctx)
	defer stopProbing()
	for _, s := range due {
		isLast, probeErr := t.outlivesFinishedCopy(ctx, view, due, s)
		if probeErr != nil {
			err = cmp.Or(err, probeErr)
			stopProbing()
		} else if !isLast {
			safe = append(safe, s)
		}
	}
	return safe, err
}

// outlivesFinishedCopy reports whether s, whose deletion has begun, is still in the store while an
// overlapping finished segment is lost. Finished segments in due are ignored, because their records
// are being deleted on purpose.
func (t *Tasks) outlivesFinishedCopy(ctx context.Context, view catalog.View, due []tiered.Segment, s tiered.Segment) (bool, error) {
	if recorded, found := view.Get(s.First, s.ID); !found || recorded.State != tiered.DeleteStarted || isNotice(s) {
		return false, nil
	}
	for other := range view.All() {
		if other.First > s.Last {
			break
		}
		if other.State != tiered.CopyFinished || other.Last < s.First || containsSegment(due, other) {
			continue
		}
		lost := t.probe(ctx, other)
		if lost == nil {
			continue
		}
		err := t.probe(ctx, s)
		switch {
		case errors.Is(err, objstore.ErrArchived): // an archived segment can be recovered, so it counts as present
		case layout.IsLost(err):
			return false, nil
		case err != nil:
			return false, err
		}
		if !layout.IsLost(lost) {
			return false, lost
		}
		if t.mayLog("kept copies", s.Partition) {
			t.o.Log.Warn(
				"a copy that was being deleted is kept, because the remote store has lost the finished copy of its records; see gregor tiered check",
				"topic", s.Partition.Topic, "partition", s.Partition.Index, "segment_id", s.ID.String(), "error", lost)
		}
		return true, nil
	}
	return false, nil
}
