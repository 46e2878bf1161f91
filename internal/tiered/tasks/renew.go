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

// A leader that finds one copy lost looks at the copies of all its local records. It copies the records of each lost one again, and
// then deletes the lost one, which would else be offered to readers. The guard keeps a broker with the wrong store from doing so.
//
// A copy may only look lost. It is deleted in favour of copies that were finished after it, never of older ones. So two brokers that
// both take themselves for the leader cannot each delete the copy that the other counts on.

// renewal is one pass over the copies of the local records.
type renewal struct {
	view catalog.View     // at its beginning
	left []tiered.Segment // the copies of that view that are still to be looked at
}

// noteLost has a leader begin a renewal, and returns the error for the operator.
func (t *Tasks) noteLost(p *partition, l *log.Log, f facts, s tiered.Segment, cause error) error {
	if !f.role.Leads {
		return cause
	}
	// A copy that cannot be made again is found at each retry, and is a reason for only one pass.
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

// canRenew reports whether sealed local segments have all records that the log needs of a copy.
func canRenew(l *log.Log, f facts, s tiered.Segment) bool {
	last, _ := l.FirstSealedSegments(f.lineage.ValidEnd(s)-1, 1)
	// A deletion would make an earlier gap look intended: see startAfterDeletions.
	hasGap := !firstGap(f, f.lineage.Start).isEmpty()
	return !hasGap && hasRecordsOfLog(f, s) && max(s.First, f.lineage.Start) >= f.localStart && len(last) > 0 && last[0].End <= f.stable
}

// renewNext does one step of a renewal, if there is one.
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
		err = t.look(ctx, s)
	}
	if layout.IsLost(err) {
		return true, t.renew(ctx, p, l, f, s, err)
	}
	if err == nil {
		r.left = r.left[1:]
	}
	return true, err
}

// renew copies the next segment with records of a lost copy, or deletes that copy if new ones have them all.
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
	// A later leader may have seen a new copy unfinished, and be about to delete it: see withoutRenewals.
	if err := t.awaitMetadata(ctx); err != nil || p.currentReplica().Role() != f.role {
		return err
	}
	if t.mayLog("lost copies", p.id) {
		t.o.Log.Warn("the remote store has lost a segment, which was copied again; look for other losses with gregor tiered check",
			"topic", p.id.Topic, "partition", p.id.Index, "error", cause)
	}
	return t.deleteSegments(ctx, p.id, f.view, []tiered.Segment{lost})
}

// renewedEnd returns how far the store shows new copies of the records of a lost one.
func (t *Tasks) renewedEnd(ctx context.Context, r *renewal, f facts, lost tiered.Segment) (int64, error) {
	end := max(lost.First, f.lineage.Start)
	for s := range f.view.From(f.lineage, end) {
		if s.First > end || end >= f.lineage.ValidEnd(lost) {
			break
		}
		if _, isOld := r.view.Get(s.First, s.ID); isOld || s.Broker != t.o.Broker {
			continue
		}
		err := t.look(ctx, s)
		if err == nil {
			end = max(end, f.lineage.ValidEnd(s))
		} else if !layout.IsLost(err) {
			return 0, err
		}
	}
	return end, nil
}
