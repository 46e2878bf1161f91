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

// withoutRenewals filters a list of remote segments that are due for deletion. It leaves out an
// unfinished upload if that upload may be replacing a segment that the remote store has lost.
//
// A replacement looks redundant, because the metadata still lists the lost original. Yet it may be
// the only copy of its records by the time a delete request takes effect. So an unfinished upload
// is deleted only if the finished segments with the same offsets can be read.
//
// The uploading broker may wrongly believe that the original is lost. Deleting the replacement is
// still safe. A broker relies on a replacement only after finishing its upload as the leader, and
// no broker can do that any more:
//
//   - Other brokers cannot, because this broker has just confirmed that it is the leader. To catch
//     uploads that they finished just before, the metadata is read again.
//   - This broker can finish only its newest upload, which is always left out of the result.
func (t *Tasks) withoutRenewals(ctx context.Context, p *partition, f facts, due []tiered.Segment) ([]tiered.Segment, error) {
	var safe, unfinished []tiered.Segment
	newest := p.newestCopy.Load()
	for _, s := range due {
		switch {
		case s.State != tiered.CopyStarted || isNotice(s) || s.Last < f.lineage.Start:
			safe = append(safe, s)
		case newest != nil && *newest == s.ID:
			// Do not delete the segment that this broker uploaded last. Its upload may be complete,
			// and lack only the CopyFinished record. Schedule the upload task, which resends that
			// record if necessary.
			t.copies.add(p.id)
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

// probeOthers finds the fully uploaded segments that overlap an unfinished upload, and checks that
// they can be read from the remote store.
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

// withoutLastCopies filters a list of remote segments that are due for deletion. It leaves out any
// segment that now holds the only copy of some records. That can happen as follows:
//
//  1. Upload A of a segment is treated as failed, and upload B of the same records succeeds.
//  2. The deletion of A begins, but is interrupted.
//  3. Before the deletion resumes, both B and the local disks are lost.
func (t *Tasks) withoutLastCopies(ctx context.Context, view catalog.View, due []tiered.Segment) (safe []tiered.Segment, err error) {
	// To tell whether a segment is safe to delete, a test read from the remote store is sometimes
	// needed. Once a test read fails, cancel the later ones instead of waiting for each. Segments
	// that need no test read are still returned as safe.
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

// outlivesFinishedCopy reports whether finishing the deletion of the remote segment s could destroy
// the last copy of some records. It returns true if both of these hold:
//   - The deletion of s has begun, but s is still in the store.
//   - A fully uploaded segment with overlapping offsets has been lost.
//
// The due argument lists segments that are being deleted on purpose. They do not count as lost.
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
