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

// survey compares a replica with the catalog, updates the log's copied offset, and queues any due
// work. It sends no requests, so offsets and metrics stay current while the store or the catalog
// hangs.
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
		// Reset the log's copied offset, which may no longer be valid. The catalog may be reloading
		// after it lost records, or the remote segments are being deleted because tiering is
		// disabled.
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
		// The copied offset is capped at the high watermark, but later records may be uploaded
		// already. Compute it again when the last stable offset passes it.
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

// setCopied sets the offset below which a log is copied. The offset decreases if remote segments
// were deleted.
func setCopied(l *log.Log, f facts, end int64) {
	if l.Copied() != end {
		l.SetCopied(end, f.lineage.EpochAt(end-1))
	}
	if l.Copied() > end {
		l.SetCopied(-1, -1) // the log rejected the epoch, and must not keep the higher offset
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
	// rolling during a backlog would only create small segments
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

// nextSegment returns the first sealed segment that is not copied, and whether it must be copied
// now. The segment is zero if there is none, or if the topic copies nothing.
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

// surveyDeletions plans a leader's deletions, queues them, and records the findings. Planning may
// visit all segments of the partition, so it runs at most once per poll.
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
