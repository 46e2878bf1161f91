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

// A leader that finds a missing or damaged remote segment starts a repair pass, called a renewal:
//
//  1. It checks every remote segment whose records it still has on disk.
//  2. It uploads the records of each bad segment again.
//  3. It deletes the bad segment, which readers would otherwise still select.
//
// To a broker that is configured with the wrong store, all segments look missing. That broker
// replaces nothing, because a broker first checks that its cluster owns the bucket prefix.
//
// An intact segment can look bad by mistake, and two brokers can both believe that they lead. They
// must not delete each other's uploads. So a segment is deleted only in favor of uploads that
// finished after it.

// renewal is the state of one repair pass over a partition's remote segments. The pass checks each
// remote segment whose records are still on the local disk, and uploads it again if it is missing
// or damaged.
type renewal struct {
	view catalog.View     // the remote segments at the start of the repair pass
	left []tiered.Segment // the remote segments that remain to be checked
}

// noteLost handles a remote segment that is missing or damaged. On the leader, it schedules a pass
// that uploads lost segments again from the local log. It returns the error to report.
func (t *Tasks) noteLost(p *partition, l *log.Log, f facts, s tiered.Segment, cause error) error {
	if !f.role.Leads {
		return cause
	}
	// Schedule a pass that checks all remote segments and uploads the lost ones again. If s cannot
	// be repaired, it will be reported again and again, so schedule the pass only for the first
	// report.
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

// canRenew reports whether the remote segment s can be uploaded again. All its records that the log
// still needs must be in sealed local segments.
func canRenew(l *log.Log, f facts, s tiered.Segment) bool {
	last, _ := l.FirstSealedSegments(f.lineage.ValidEnd(s)-1, 1)
	// Do not replace s if there is a gap in the offsets of the remote segments. Replacing s records
	// it as deleted. If s lies after the gap, it would then seem that everything up to s was
	// deleted on purpose. The log start offset could wrongly be raised past the gap (see
	// startAfterDeletions).
	hasGap := !firstGap(f, f.lineage.Start).isEmpty()
	return !hasGap && hasRecordsOfLog(f, s) && max(s.First, f.lineage.Start) >= f.localStart && len(last) > 0 && last[0].End <= f.stable
}

// renewNext checks the next remote segment of a repair pass, and uploads it again if it is missing
// or damaged. It does nothing unless a pass is due or running.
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

// renew performs one step in replacing a remote segment that is missing or damaged. Each call
// uploads one local segment that overlaps the lost segment. Once the uploads cover all lost
// records, renew deletes the lost segment.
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
	// The records of the lost remote segment have been uploaded again. Delete that segment only if
	// this broker still leads. A new leader may mistake the new upload for an unfinished one, and
	// delete it. The store would then have neither segment. See withoutRenewals.
	if err := t.awaitMetadata(ctx); err != nil || p.currentReplica().Role() != f.role {
		return err
	}
	if t.mayLog("lost copies", p.id) {
		t.o.Log.Warn("the remote store has lost a segment, which was copied again; look for other losses with gregor tiered check",
			"topic", p.id.Topic, "partition", p.id.Index, "error", cause)
	}
	return t.deleteSegments(ctx, p.id, f.view, []tiered.Segment{lost})
}

// renewedEnd returns the offset up to which the records of a missing or damaged remote segment have
// been uploaded again. An upload counts only if this broker made it during the repair pass r, and
// if it can be read back.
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
