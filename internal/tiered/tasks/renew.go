package tasks

import (
	"context"
	"fmt"
	"slices"

	"gregor/internal/storage/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// A leader that finds a lost copy starts a renewal: it probes the copies of all its local records,
// and uploads the records of each lost copy again. It then deletes the lost copy, which readers
// would otherwise still select. The ownership check prevents a broker with the wrong store from
// doing this.
//
// A copy may only appear to be lost. So it is deleted only in favor of copies that were finished
// later. Two brokers that both believe they are the leader therefore cannot each delete the copy
// that the other relies on.

// renewal is the state of one pass that probes the copies of all local records, and replaces lost
// copies.
type renewal struct {
	view catalog.View     // the catalog at the start of the renewal
	left []tiered.Segment // the segments of view that remain to be probed
}

// noteLost handles a remote segment that is missing or damaged. On the leader, it schedules a pass
// that uploads lost segments again from the local log. It returns the error to report.
func (t *Tasks) noteLost(p *partition, l *log.Log, f facts, s tiered.Segment, cause error) error {
	if !f.role.Leads {
		return cause
	}
	// A lost segment that cannot be uploaded again is found at every retry, but should trigger the
	// check of all other segments only once.
	if canRenew(l, f, s) || p.lastLost != s.ID {
		p.renewalDue.Store(true)
		t.copies.add(p.id)
	}
	p.lastLost = s.ID
	if max(s.First, f.lineage.Start) < f.localStart {
		return fmt.Errorf("%w; this broker has only its records from offset %d on", cause, f.localStart)
	}
	return cause
}

// canRenew reports whether sealed local segments contain all records of s that the log still needs.
func canRenew(l *log.Log, f facts, s tiered.Segment) bool {
	last, _ := l.FirstSealedSegments(f.lineage.ValidEnd(s)-1, 1)
	// Deleting s could make an earlier gap look intentional, and raise the log start past it. See
	// startAfterDeletions.
	hasGap := !firstGap(f, f.lineage.Start).isEmpty()
	return !hasGap && hasRecordsOfLog(f, s) && max(s.First, f.lineage.Start) >= f.localStart && len(last) > 0 && last[0].End <= f.stable
}

// renewNext performs one step of the pass that uploads lost remote segments again, if such a pass
// is due or running.
func (t *Tasks) renewNext(ctx context.Context, p *partition, l *log.Log, f facts) (more bool, err error) {
	if p.renewalDue.Swap(false) && p.copier.renewal == nil {
		p.copier.renewal = &renewal{view: f.view, left: slices.Collect(f.view.From(f.lineage, f.localStart))}
	}
	r := p.copier.renewal
	if r == nil || len(r.left) == 0 || f.view.HighestEpoch() > f.role.Epoch {
		p.copier.renewal = nil
		return false, nil
	}
	s := r.left[0]
	now, found := f.view.Get(s.First, s.ID)
	if found && now.State == tiered.CopyFinished && canRenew(l, f, s) {
		err = t.probe(ctx, s)
	}
	if layout.IsLost(err) {
		return true, t.renew(ctx, p, l, f, s, err)
	}
	if err == nil {
		r.left = r.left[1:]
	}
	return true, err
}

// renew uploads the next local segment that overlaps a lost copy. Once new copies cover all its
// records, it deletes the lost copy.
func (t *Tasks) renew(ctx context.Context, p *partition, l *log.Log, f facts, lost tiered.Segment, cause error) error {
	end, err := t.renewedEnd(ctx, p.copier.renewal, f, lost)
	if err != nil {
		return err
	}
	if end < f.lineage.ValidEnd(lost) {
		next, err := l.FirstSealedSegments(end, 1)
		if len(next) == 0 {
			return err
		}
		return t.tryCopy(ctx, p, l, f, next[0])
	}
	// Confirm the leadership before deleting the old copy. A newer leader may have seen the
	// replacement unfinished, and be about to delete it. See withoutRenewals.
	if err := t.awaitMetadata(ctx); err != nil || p.currentReplica().Role() != f.role {
		return err
	}
	if t.mayLog("lost copies", p.id) {
		t.o.Log.Warn("the remote store has lost a segment, which was copied again; look for other losses with gregor tiered check",
			"topic", p.id.Topic, "partition", p.id.Index, "error", cause)
	}
	return t.deleteSegments(ctx, p.id, f.view, []tiered.Segment{lost})
}

// renewedEnd returns the offset up to which a lost remote segment has been uploaded again. It
// counts only segments that this broker uploaded during the pass r, and that can be read back.
func (t *Tasks) renewedEnd(ctx context.Context, r *renewal, f facts, lost tiered.Segment) (int64, error) {
	end := max(lost.First, f.lineage.Start)
	for s := range f.view.From(f.lineage, end) {
		if s.First > end || end >= f.lineage.ValidEnd(lost) {
			break
		}
		if _, isOld := r.view.Get(s.First, s.ID); isOld || s.Broker != t.o.Broker {
			continue
		}
		err := t.probe(ctx, s)
		if err == nil {
			end = max(end, f.lineage.ValidEnd(s))
		} else if !layout.IsLost(err) {
			return 0, err
		}
	}
	return end, nil
}
