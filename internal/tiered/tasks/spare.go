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

// withoutRenewals takes the unfinished copies out of a deletion that may be about to replace lost ones. The catalog shows them as
// needless, because finished copies have their records. But the deletion may be recorded much later than the view of f was taken, when
// the new copy is finished, and the lost one and the local segment are gone. So the store must show the finished copies first.
//
// That is not enough, because an old copy may look lost to the renewal and whole to the deletion. But a renewal counts only on its own
// copies, and only on those that were finished while its broker led. This broker has confirmed that it leads, and finishes none but its
// newest copy. So no renewal can come to count on another copy that a later view still shows unfinished.
func (t *Tasks) withoutRenewals(ctx context.Context, p *partition, f facts, due []tiered.Segment) ([]tiered.Segment, error) {
	var safe, unfinished []tiered.Segment
	newest := p.newestCopy.Load()
	for _, s := range due {
		switch {
		case s.State != tiered.CopyStarted || isNotice(s) || s.Last < f.lineage.Start:
			safe = append(safe, s)
		case newest != nil && *newest == s.ID:
			t.copies.add(p.id) // its last record may have to be sent again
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
		err := t.lookAtOthers(ctx, f, s)
		if err == nil {
			safe = append(safe, s)
		} else if !layout.IsLost(err) {
			return safe, err
		}
	}
	return safe, nil
}

// lookAtOthers looks at the finished copies that have records of an unfinished one.
func (t *Tasks) lookAtOthers(ctx context.Context, f facts, unfinished tiered.Segment) error {
	for s := range f.view.From(f.lineage, max(unfinished.First, f.lineage.Start)) {
		if s.First > unfinished.Last {
			break
		}
		if err := t.look(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// withoutLastCopies takes those segments out of an interrupted deletion that have become the last copy of some records. The deletion of a
// failed copy begins while the disks have its records. When it goes on, the disks and the finished copy may both be lost.
func (t *Tasks) withoutLastCopies(ctx context.Context, view catalog.View, due []tiered.Segment) (safe []tiered.Segment, err error) {
	// A failed look holds back only the segments that need one, and a store that is down is not asked for each of them.
	ctx, stopLooking := context.WithCancel(ctx)
	defer stopLooking()
	for _, s := range due {
		isLast, lookErr := t.outlivesFinishedCopy(ctx, view, due, s)
		if lookErr != nil {
			err = cmp.Or(err, lookErr)
			stopLooking()
		} else if !isLast {
			safe = append(safe, s)
		}
	}
	return safe, err
}

// outlivesFinishedCopy reports whether the store has a segment that is being deleted, but has lost a finished one with some of its offsets.
// A finished segment that is due does not count, because its records are given up.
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
		lost := t.look(ctx, other)
		if lost == nil {
			continue
		}
		err := t.look(ctx, s)
		switch {
		case errors.Is(err, objstore.ErrArchived): // it can be brought back
		case layout.IsLost(err):
			return false, nil
		case err != nil:
			return false, err
		}
		if !layout.IsLost(lost) {
			return false, lost
		}
		if t.mayLog("kept copies", s.Partition) {
			t.o.Log.Warn("a copy that was being deleted is kept, because the remote store has lost the finished copy of its records; see gregor tiered check",
				"topic", s.Partition.Topic, "partition", s.Partition.Index, "segment_id", s.ID.String(), "error", lost)
		}
		return true, nil
	}
	return false, nil
}
