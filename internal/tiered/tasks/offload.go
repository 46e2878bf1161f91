package tasks

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/internal/storage/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// The catalog says that a segment was copied once, but not that the store of this broker has it now. The bucket may be another one,
// or emptied, a lifecycle rule may have archived an object, or the catalog may come from a backup of the directories. So each replica
// looks at the copies of each local segment right before it deletes that segment, and remembers no look for a later deletion.
// A step handles one segment, and asks everybody else before it looks. So no request lies between the look and the deletion, and
// LookLife can be kept however slow the store and the catalog are.

const (
	// lookTimeout limits the look at one copy.
	lookTimeout = 2 * time.Minute
	// LookLife is the longest time from the end of the look at the copies of a segment until the log gives that segment up.
	LookLife = 5 * time.Second
)

var errStaleLook = fmt.Errorf("the local disk has not deleted a segment within %v of the look at its copy, so that look is repeated", LookLife)

// hasOffloadWork is asked by each survey. A process also looks at one copy of each replica before anything is due, so that the
// operator learns early of a wrong store or an old catalog.
func (t *Tasks) hasOffloadWork(p *partition, l *log.Log, f facts, copied int64) bool {
	isDue := t.dueEnd(p, l, f) > f.localStart
	return f.mode == copying && (isDue || !p.hasLooked.Load() && l.Copied() > f.localStart || hasCopiesAfterGap(f, copied))
}

// offloadStep deletes the first local segment if that is due.
func (t *Tasks) offloadStep(ctx context.Context, id tiered.Partition) (more bool, err error) {
	p := t.partition(id)
	if p == nil {
		return false, nil
	}
	view, err := t.o.Catalog.View(id)
	f, l := t.readFacts(p.currentReplica(), view)
	if err != nil || l == nil || f.mode != copying {
		return false, nil // a survey follows when that changes
	}
	copied := copiedEnd(f)
	end := min(l.FirstSegmentEnd(), copied)
	switch {
	case min(t.dueEnd(p, l, f), copied) > f.localStart:
		return t.offloadBelow(ctx, p, l, f, end)
	case end > f.localStart && !p.hasLooked.Load():
		return true, t.lookBelow(ctx, p, l, f, f.localStart+1)
	}
	return false, t.closeGap(ctx, p, l, f, copied)
}

// offloadBelow deletes the local segment that ends at an offset, if the store shows its copies and these are not about to go.
func (t *Tasks) offloadBelow(ctx context.Context, p *partition, l *log.Log, f facts, end int64) (more bool, err error) {
	view, err := t.viewOfOwner(ctx, p)
	if err != nil {
		return false, cmp.Or(t.lookBelow(ctx, p, l, f, end), err) // a lost copy is the worse news
	}
	f.view = view
	if undisputedEnd(f, copiedEnd(f)) < end {
		return false, nil
	}
	copies := copiesBelow(f, end)
	if err := t.lookBelow(ctx, p, l, f, end); err != nil {
		return false, err
	}
	// A slow store may have taken minutes, so whatever the catalog has brought meanwhile counts too. That takes no request.
	f.view, err = t.o.Catalog.View(p.id)
	if err != nil || len(openNotices(f.view)) > 0 || !slices.EqualFunc(copies, copiesBelow(f, end), isSameSegment) {
		return err == nil, nil
	}
	seen := log.SeenCopies{End: end, LastEpoch: f.lineage.EpochAt(end - 1), Until: time.Now().Add(LookLife)}
	n, err := l.DeleteSeen(seen)
	if n == 0 && err == nil && time.Now().After(seen.Until) {
		return false, errStaleLook
	}
	return n > 0, err
}

// viewOfOwner returns a view that shows which copies are about to go. Only the catalog of the prefix's owner can tell that.
//
// The view is newer than the moment at which the segment became due, so even a follower that has missed a switch of tiering sees each
// notice until then. A later notice means that tiering was switched off when the records were beyond their local retention.
func (t *Tasks) viewOfOwner(ctx context.Context, p *partition) (catalog.View, error) {
	if err := t.o.Guard.Allow(ctx); err != nil {
		return catalog.View{}, err
	}
	if err := t.commitLateDeletions(ctx, p); err != nil {
		return catalog.View{}, err
	}
	return t.currentView(ctx, p.id)
}

// lookBelow looks at the copies of the local records below an offset. Where copies overlap it needs all of them, because a reader may
// choose any. The oldest comes last, because a lifecycle rule takes that one first.
func (t *Tasks) lookBelow(ctx context.Context, p *partition, l *log.Log, f facts, end int64) error {
	for _, s := range slices.Backward(copiesBelow(f, end)) {
		err := t.look(ctx, s)
		if layout.IsLost(err) {
			return t.noteLost(p, l, f, s, err)
		}
		if err != nil {
			return err
		}
	}
	p.hasLooked.Store(true)
	return nil
}

// copiesBelow returns the finished copies of the local records below an offset.
func copiesBelow(f facts, end int64) (copies []tiered.Segment) {
	for s := range f.view.From(f.lineage, f.localStart) {
		if s.First >= end {
			break
		}
		copies = append(copies, s)
	}
	return copies
}

func isSameSegment(a, b tiered.Segment) bool { return a.ID == b.ID }

func (t *Tasks) look(ctx context.Context, s tiered.Segment) error {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	if err := t.o.Bucket.Look(ctx, s); err != nil {
		return fmt.Errorf("cannot read the copy of the offsets %d to %d: %w", s.First, s.Last, err)
	}
	return nil
}
