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

// The catalog proves that a segment was copied once, but not that this broker's store contains it
// now. The bucket may be wrong or emptied, a lifecycle rule may have archived an object, or the
// catalog may have been restored from a backup. So each replica probes the copies of a local
// segment immediately before it deletes that segment, and never reuses the result of a probe.
//
// An offload step handles one segment, and sends all its other requests before the probe. So no
// request lies between the probe and the deletion, and ProbeValidity can be met however slow the
// store and the catalog are.

const (
	// probeTimeout limits the probe of one remote segment.
	probeTimeout = 2 * time.Minute
	// ProbeValidity is the maximum time between a successful probe of a segment's copies and the
	// deletion of the local segment.
	ProbeValidity = 5 * time.Second
)

var errStaleProbe = fmt.Errorf("the local disk has not deleted a segment within %v of the look at its copy, so that look is repeated",
	ProbeValidity)

// hasOffloadWork reports whether offloadStep should run for a replica. Besides deleting local
// segments, that step test-reads one remote segment per replica after the broker starts, so that
// the operator learns early of a wrong store or an outdated catalog.
func (t *Tasks) hasOffloadWork(p *partition, l *log.Log, f facts, copied int64) bool {
	isDue := t.dueEnd(p, l, f) > f.localStart
	return f.mode == copying && (isDue || !p.hasProbed.Load() && l.Copied() > f.localStart || hasCopiesAfterGap(f, copied))
}

// offloadStep deletes the first local segment if it is copied and exceeds local retention.
func (t *Tasks) offloadStep(ctx context.Context, id tiered.Partition) (more bool, err error) {
	p := t.partition(id)
	if p == nil {
		return false, nil
	}
	view, err := t.o.Catalog.View(id)
	f, l := t.readFacts(p.currentReplica(), view)
	if err != nil || l == nil || f.mode != copying {
		return false, nil // Tasks.survey queues this step again if necessary
	}
	copied := copiedEnd(f)
	end := min(l.FirstSegmentEnd(), copied)
	switch {
	case min(t.dueEnd(p, l, f), copied) > f.localStart:
		return t.offloadBelow(ctx, p, l, f, end)
	case end > f.localStart && !p.hasProbed.Load():
		return true, t.probeBelow(ctx, p, l, f, f.localStart+1)
	}
	return false, t.closeGap(ctx, p, l, f, copied)
}

// offloadBelow deletes the local segment that ends at end, if its copies are in the store and are
// not about to be deleted.
func (t *Tasks) offloadBelow(ctx context.Context, p *partition, l *log.Log, f facts, end int64) (more bool, err error) {
	view, err := t.viewOfOwner(ctx, p)
	if err != nil {
		return false, cmp.Or(t.probeBelow(ctx, p, l, f, end), err) // report a lost copy in preference to err
	}
	f.view = view
	if undisputedEnd(f, copiedEnd(f)) < end {
		return false, nil
	}
	copies := copiesBelow(f, end)
	if err := t.probeBelow(ctx, p, l, f, end); err != nil {
		return false, err
	}
	// The probe may have taken minutes, during which a deletion of these copies may have begun.
	// Check the in-memory catalog again, which needs no request.
	f.view, err = t.o.Catalog.View(p.id)
	if err != nil || len(openNotices(f.view)) > 0 || !slices.EqualFunc(copies, copiesBelow(f, end), isSameSegment) {
		return err == nil, nil
	}
	// The log checks LastEpoch and Until when it deletes. So it keeps the segment if the records
	// were replaced since the probe, or if a slow disk has made the probe stale.
	seen := log.SeenCopies{End: end, LastEpoch: f.lineage.EpochAt(end - 1), Until: time.Now().Add(ProbeValidity)}
	n, err := l.DeleteSeen(seen)
	if n == 0 && err == nil && time.Now().After(seen.Until) {
		return false, errStaleProbe
	}
	return n > 0, err
}

// viewOfOwner returns the partition's current remote segments, with all pending deletions applied.
// It fails unless this cluster owns the prefix, because only the owner's catalog records deletions.
//
// The view is taken after the local segment has exceeded local retention. So it contains every
// earlier announcement that the remote segments will be deleted (see notice.go), even on a follower
// that missed the disabling of tiering. A later announcement means that the operator disabled
// tiering while the records were already beyond local retention.
func (t *Tasks) viewOfOwner(ctx context.Context, p *partition) (catalog.View, error) {
	if err := t.o.Guard.Allow(ctx); err != nil {
		return catalog.View{}, err
	}
	if err := t.commitLateDeletions(ctx, p); err != nil {
		return catalog.View{}, err
	}
	return t.currentView(ctx, p.id)
}

// probeBelow probes the copies of the local records below end. Overlapping copies must all be
// intact, because a reader may choose any of them. The oldest copy is probed last, because a
// lifecycle rule would remove that copy first.
func (t *Tasks) probeBelow(ctx context.Context, p *partition, l *log.Log, f facts, end int64) error {
	for _, s := range slices.Backward(copiesBelow(f, end)) {
		err := t.probe(ctx, s)
		if layout.IsLost(err) {
			return t.noteLost(p, l, f, s, err)
		}
		if err != nil {
			return err
		}
	}
	p.hasProbed.Store(true)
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

func (t *Tasks) probe(ctx context.Context, s tiered.Segment) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if err := t.o.Bucket.Probe(ctx, s); err != nil {
		return fmt.Errorf("cannot read the copy of the offsets %d to %d: %w", s.First, s.Last, err)
	}
	return nil
}
