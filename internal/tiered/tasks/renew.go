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
// To a broker that is configured with the wrong store, all segments look missing. The check that
// the cluster owns the bucket prefix keeps such a broker from replacing them.
//
// A segment may look bad although it is intact. So it is deleted only if its replacements were
// finished later than it was. Two brokers that both believe they are the leader therefore cannot
// delete each other's uploads.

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
	// Schedule a check of all remote segments. If s cannot be uploaded again, every retry ends up
	// here, so do that only the first time.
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
	// Do not replace s if the remote segments have a gap. Replacing s records its deletion, and a
	// gap before a deleted segment can look intentional. startAfterDeletions could then raise the
	// log start offset past the gap.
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

// renew performs one step in replacing a missing or damaged remote segment. It uploads the next
// local segment that contains some of its records. Once all its records are uploaded again, it
// deletes the old remote segment.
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
	// Make sure that this broker still leads before it deletes the old remote segment. A new leader
	// may have seen the replacement as an unfinished upload, and be about to delete it. Then both
	// would be gone. See withoutRenewals.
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
