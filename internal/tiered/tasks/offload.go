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

// The remote segment metadata proves that a segment was uploaded once, but not that the remote
// store still has it. The bucket may be wrong or emptied, a lifecycle rule may have archived an
// object, or the metadata may have been restored from a backup. So immediately before a replica
// deletes a local segment, it test-reads the remote copies. This is called a probe. Its result is
// never reused.
//
// The deletion must follow within ProbeValidity. To make that possible however slow requests are,
// segments are handled one at a time, and the probe is the last request before each deletion.

const (
	// probeTimeout limits the time for checking that one remote segment is readable.
	probeTimeout = 2 * time.Minute
	// ProbeValidity is how long the check that the remote store has a segment's records stays
	// valid. The local segment may be deleted only within that time.
	ProbeValidity = 5 * time.Second
)

var errStaleProbe = fmt.Errorf("the local disk has not deleted a segment within %v of the look at its copy, so that look is repeated",
	ProbeValidity)

// hasOffloadWork reports whether offloadStep has work to do for a replica. The main work is to
// delete local segments that have been uploaded.
//
// Once after the broker starts, offloadStep also reads one remote segment of the replica as a test.
// So the operator learns early if the remote store is the wrong one, or the segment metadata is
// outdated.
func (t *Tasks) hasOffloadWork(p *partition, l *log.Log, f facts, copied int64) bool {
	isDue := t.dueEnd(p, l, f) > f.localStart
	return f.mode == copying && (isDue || !p.hasProbed.Load() && l.Copied() > f.localStart || hasCopiesAfterGap(f, copied))
}

// offloadStep deletes the oldest local segment if it has been uploaded to the remote store and
// exceeds local retention.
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

// offloadBelow deletes the local segment with the given end offset. It first checks that the remote
// store has the segment's records, and that they are not about to be deleted there.
func (t *Tasks) offloadBelow(ctx context.Context, p *partition, l *log.Log, f facts, end int64) (more bool, err error) {
	view, err := t.viewOfOwner(ctx, p)
	if err != nil {
		// If the remote store has also lost one of the segments, report that instead of err.
		return false, cmp.Or(t.probeBelow(ctx, p, l, f, end), err)
	}
	f.view = view
	if undisputedEnd(f, copiedEnd(f)) < end {
		return false, nil
	}
	copies := copiesBelow(f, end)
	if err := t.probeBelow(ctx, p, l, f, end); err != nil {
		return false, err
	}
	// Checking the remote store may have taken minutes. Read the remote segments' metadata again,
	// in case their deletion began during that time. The metadata is in memory, so this adds no
	// delay.
	f.view, err = t.o.Catalog.View(p.id)
	if err != nil || len(openNotices(f.view)) > 0 || !slices.EqualFunc(copies, copiesBelow(f, end), isSameSegment) {
		return err == nil, nil
	}
	// The remote store had the segment's records a moment ago. DeleteSeen still keeps the local
	// segment if that check has become stale:
	//   - The local records were replaced, so that the last one's epoch is no longer
	//     seen.LastEpoch.
	//   - A slow disk has delayed the deletion beyond seen.Until.
	seen := log.SeenCopies{End: end, LastEpoch: f.lineage.EpochAt(end - 1), Until: time.Now().Add(ProbeValidity)}
	n, err := l.DeleteSeen(seen)
	if n == 0 && err == nil && time.Now().After(seen.Until) {
		return false, errStaleProbe
	}
	return n > 0, err
}

// viewOfOwner returns the partition's current remote segments, with all pending deletions applied.
// It fails unless this cluster owns its key prefix in the remote store. If another cluster owned
// the prefix, it could delete segments without this cluster knowing.
//
// A replica calls viewOfOwner before it deletes a local segment, in case the operator is just
// disabling tiering and thereby deleting the remote segments. Disabling is first announced in
// __remote_log_metadata (see notice.go):
//   - If it was announced before this call, the result reflects it, even on a follower that has
//     missed the config change.
//   - If it is announced later, the local segment may still be deleted. The segment had already
//     exceeded local retention, so the operator could not expect to keep it.
func (t *Tasks) viewOfOwner(ctx context.Context, p *partition) (catalog.View, error) {
	if err := t.o.Guard.Allow(ctx); err != nil {
		return catalog.View{}, err
	}
	if err := t.commitLateDeletions(ctx, p); err != nil {
		return catalog.View{}, err
	}
	return t.currentView(ctx, p.id)
}

// probeBelow checks that the remote store can serve the local records below the end offset. If
// remote segments overlap, all must be intact, because a reader may choose any of them.
//
// A lifecycle rule of the bucket could remove segments during the check, and would start with the
// oldest. The oldest segment is therefore checked last.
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

// copiesBelow returns the fully uploaded remote segments that contain the local records below the
// end offset.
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
