package tasks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/layout"
)

// The catalog says that a segment was copied once, but not that the store of this broker has it now. The bucket may be another one,
// or emptied, a lifecycle rule may have archived an object, or the catalog may come from a backup of the directories. So each replica
// looks at the copies of each local segment right before it deletes that segment, and remembers no look for a later deletion.

const (
	// lookTimeout limits the look at one copy.
	lookTimeout = 2 * time.Minute
	// offloadBatchTime is how long a step goes on looking once one segment can go.
	offloadBatchTime = 2 * time.Second
	// lookLife is how long after that moment the segments may still be deleted.
	lookLife = 30 * time.Second
	// shortAnswer is how long further looks, or the guard and the catalog, may take after a look without its being repeated.
	shortAnswer = 250 * time.Millisecond
)

var errStaleLook = errors.New("the look at the copies must be repeated")

// hasOffloadWork is asked by each survey. A process also looks at one copy of each replica before anything is due, so that the
// operator learns early of a wrong store or an old catalog.
func (t *Tasks) hasOffloadWork(p *partition, l *log.Log, f facts, copied int64) bool {
	isDue := t.dueEnd(p, l) > f.localStart
	return f.mode == copying && (isDue || !p.hasLooked.Load() && l.Copied() > f.localStart || hasCopiesAfterGap(f, copied))
}

// offloadStep deletes some of the local segments that are due.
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
	due := min(t.dueEnd(p, l), copied)
	wanted := due
	if !p.hasLooked.Load() {
		wanted = max(due, min(f.localStart+1, copied))
	}
	if wanted <= f.localStart {
		return false, t.closeGap(ctx, p, l, f, copied)
	}
	seen, lookErr := t.lookBelow(ctx, p, l, f, wanted)
	if layout.IsLost(lookErr) && seen.End > f.localStart {
		// Whatever has taken that copy may have taken the earlier ones since they were seen.
		again, err := t.lookBelow(ctx, p, l, f, seen.End)
		seen = again
		lookErr = cmp.Or(err, lookErr)
	}
	seen.End = min(seen.End, due)
	if seen.End <= f.localStart {
		return true, lookErr // this was the first look, or it has failed
	}
	deleted, err := t.deleteSeen(ctx, p, l, f, seen)
	if deleted > 0 || errors.Is(err, errStaleLook) {
		return true, nil // a copy that has failed comes first in the next step
	}
	return false, cmp.Or(lookErr, err)
}

// lookBelow looks at the copies of the local records below an offset, and returns how far it has come. Where copies overlap it needs
// all of them, because a reader may choose any.
func (t *Tasks) lookBelow(ctx context.Context, p *partition, l *log.Log, f facts, end int64) (log.SeenCopies, error) {
	var seen log.SeenCopies
	// However slow the store is, a step must get through the copies of one segment.
	firstEnd := min(l.FirstSegmentEnd(), end)
	if err := t.lookBetween(ctx, p, l, f, &seen, firstEnd); err != nil {
		return log.SeenCopies{}, err
	}
	p.hasLooked.Store(true)
	seen.Until = time.Now().Add(lookLife)
	firstSeen := time.Now()
	batch, cancel := context.WithTimeout(ctx, offloadBatchTime)
	defer cancel()
	err := t.lookBetween(batch, p, l, f, &seen, end)
	if time.Since(firstSeen) > shortAnswer {
		// An emptied bucket and a lifecycle rule take the oldest copy too, so one more look stands for those of a slow batch.
		if err := t.lookBetween(ctx, p, l, f, &log.SeenCopies{}, firstEnd); err != nil {
			return log.SeenCopies{}, err
		}
		seen.Until = time.Now().Add(lookLife)
	}
	return seen, err
}

// lookBetween raises seen.End towards an offset. All copies that begin below seen.End have been seen.
func (t *Tasks) lookBetween(ctx context.Context, p *partition, l *log.Log, f facts, seen *log.SeenCopies, end int64) error {
	for s := range f.view.From(f.lineage, f.localStart) {
		if s.First >= end {
			break
		}
		if s.First < seen.End {
			continue
		}
		seen.End = s.First
		err := t.look(ctx, s)
		if layout.IsLost(err) {
			return t.noteLost(p, l, f, s, err)
		}
		if err != nil {
			return err
		}
	}
	seen.End = end
	return nil
}

func (t *Tasks) look(ctx context.Context, s tiered.Segment) error {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	if err := t.o.Bucket.Look(ctx, s); err != nil {
		return fmt.Errorf("cannot read the copy of the offsets %d to %d: %w", s.First, s.Last, err)
	}
	return nil
}

// deleteSeen has the log delete the segments whose copies were seen with the view of f, unless these are about to go.
//
// Only the owner of the prefix knows that from its catalog. And it reads the catalog to its end after the look, so even a follower that
// has missed a switch of tiering sees each notice and each deletion that was committed until then.
func (t *Tasks) deleteSeen(ctx context.Context, p *partition, l *log.Log, f facts, seen log.SeenCopies) (deleted int, err error) {
	looked := time.Now()
	if err := t.o.Guard.Allow(ctx); err != nil {
		return 0, err
	}
	if err := t.commitLateDeletions(ctx, p); err != nil {
		return 0, err
	}
	now := f
	now.view, err = t.currentView(ctx, p.id)
	if err != nil {
		return 0, err
	}
	// The catalog may have waited for a leader, and the store may have lost the copies meanwhile. A look is repeated only once, so that
	// a catalog which is always slow does not fill the disk.
	if !p.repeatsLook.Swap(false) && time.Since(looked) > shortAnswer {
		p.repeatsLook.Store(true)
		return 0, errStaleLook
	}
	for s := range f.view.From(f.lineage, f.localStart) {
		if s.First >= seen.End {
			break
		}
		if !isFinished(now, s) {
			seen.End = s.First
		}
	}
	seen.End = undisputedEnd(now, seen.End)
	seen.LastEpoch = f.lineage.EpochAt(seen.End - 1)
	return l.DeleteSeen(seen)
}

// isFinished reports whether the view of f has a segment of an earlier view, and its deletion has not begun.
func isFinished(f facts, s tiered.Segment) bool {
	recorded, found := f.view.Get(s.First, s.ID)
	return found && recorded.State == tiered.CopyFinished
}
