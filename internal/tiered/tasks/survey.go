package tasks

import (
	"context"
	"time"

	"gregor/internal/storage/log"
	"gregor/internal/tiered"
)

// findings contains the metrics and problems from the last comparison of a leader's log with the
// catalog.
type findings struct {
	leads bool
	stats PartitionStats

	laterEpoch finding
	gap        finding
	foreign    finding
}

// survey compares a replica's log with the catalog of remote segments. It tells the log up to which
// offset it is uploaded, and queues any work that is due. It sends no requests, so offsets and
// metrics stay current while the store or the catalog hangs.
func (t *Tasks) survey(_ context.Context, id tiered.Partition) (more bool, err error) {
	p := t.partition(id)
	if p == nil {
		return false, nil
	}
	planDue := p.planDue.Swap(false)
	p.awaited.Store(0)
	view, viewErr := t.o.Catalog.View(id)
	f, l := t.readFacts(p.currentReplica(), view)
	if l != nil && !f.config.Tiering.Enabled {
		p.grace.noteOff()
	}
	if l == nil || f.mode == keeping {
		p.forgetFindings()
		return false, nil
	}
	copied := f.localStart
	if viewErr != nil || f.mode == switchedOff {
		// Tell the log that none of its records are uploaded. The remote segments cannot be relied
		// on in either case:
		//   - The catalog of remote segments is unavailable, and might have lost entries.
		//   - Tiering is disabled, so the remote segments are being deleted.
		l.SetCopied(-1, -1)
	} else {
		copied = copiedEnd(f)
		setCopied(l, f, undisputedEnd(f, copied))
		if len(p.overdueNotices(view)) > 0 {
			t.noticeChecks.add(id)
		}
		if t.hasOffloadWork(p, l, f, copied) {
			t.offloads.add(id)
		}
	}
	if copied == f.highWatermark && copied > f.localStart {
		// Everything up to this replica's high watermark is uploaded. The remote store may hold
		// more, but that was not counted. Check again once the last stable offset has passed this
		// point.
		p.awaited.Store(copied + 1)
	}
	if !f.role.Leads {
		p.forgetFindings()
		return false, nil
	}
	if viewErr == nil && planDue {
		t.surveyDeletions(p, f)
	}
	return false, t.surveyCopies(p, l, f, copied)
}

// setCopied tells the log up to which offset its records are in the remote store. The offset
// decreases if remote segments were deleted.
func setCopied(l *log.Log, f facts, end int64) {
	if l.Copied() != end {
		l.SetCopied(end, f.lineage.EpochAt(end-1))
	}
	if l.Copied() > end {
		// SetCopied has ignored the call above, because the leader epoch did not match. The log
		// still counts too many records as uploaded, so make it count none.
		l.SetCopied(-1, -1)
	}
}

// surveyCopies measures how far a leader's uploads lag behind its log, and queues the next upload
// if a segment is due.
func (t *Tasks) surveyCopies(p *partition, l *log.Log, f facts, copied int64) error {
	var lag amount
	if f.mode == copying {
		_, lag.segments, lag.bytes = l.SizeFrom(copied)
	}
	next, due, err := nextSegment(l, f, copied)
	if next.End > f.stable {
		p.awaited.CompareAndSwap(0, next.End)
	}
	// Roll the active segment only if no other segment waits for its upload. Rolling during a
	// backlog would only create small segments.
	if err == nil && f.mode == copying && lag.segments == 0 {
		err = l.RollIfOld()
	}
	if due {
		t.copies.add(p.id)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.findings.leads = true
	stats := &p.findings.stats
	stats.CopyLagSegments = lag.segments
	stats.CopyLagBytes = lag.bytes
	if !due {
		stats.CopyDueSince = time.Time{}
	} else if stats.CopyDueSince.IsZero() {
		stats.CopyDueSince = time.Now()
	}
	return err
}

// nextSegment returns the first sealed segment that is not uploaded yet, and whether its upload is
// due. The segment is zero if there is none, or if uploads are off for the topic.
func nextSegment(l *log.Log, f facts, copied int64) (next log.SealedSegment, due bool, err error) {
	if f.mode != copying {
		return log.SealedSegment{}, false, nil
	}
	sealed, err := l.FirstSealedSegments(copied, 1)
	if len(sealed) == 0 {
		return log.SealedSegment{}, false, err
	}
	next = sealed[0]
	newerBytes, _, _ := l.SizeFrom(next.End)
	return next, copyIsDue(f, next, newerBytes), nil
}

// surveyDeletions runs on the leader. It queues the remote segments that are due for deletion, and
// updates the partition's metrics and health problems. This can be slow, so it is left to a later
// call if it ran very recently.
func (t *Tasks) surveyDeletions(p *partition, f facts) {
	began := time.Now()
	if began.Sub(p.plannedAt) < min(pollInterval, t.o.Interval)/2 {
		p.planDue.Store(true)
		return
	}
	p.plannedAt = began
	plan := planDeletion(f)
	if plan.start > f.lineage.Start {
		t.expiries.add(p.id)
	}
	if len(plan.segments) > 0 {
		t.deletions.add(p.id)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.findings.stats.notePlan(f, plan, time.Since(began))
	p.findings.notePlan(f, plan)
}

func (p *partition) forgetFindings() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.findings = findings{}
}
