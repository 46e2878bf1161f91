package tasks

import (
	"context"
	"fmt"
	"sync/atomic"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
)

// giveUpCopies records that all copies of a partition are being deleted, under the cover of a notice. Later steps delete the objects.
func (t *Tasks) giveUpCopies(ctx context.Context, p *partition, f facts) error {
	// One deadline covers all calls, so that a process that was paused sends no deletion when its notice is overdue.
	ctx, cancel := context.WithTimeout(ctx, 3*catalogTimeout)
	defer cancel()
	if err := t.allowDeletion(ctx, p.id); err != nil {
		return err
	}
	notice := describeNotice(f, metadata.NewUUID())
	notice.Broker = t.o.Broker
	if isOff, err := t.giveNotice(ctx, p, f, notice); !isOff {
		t.abandon(notice)
		return err
	}
	var marks []tiered.Segment
	for s := range f.view.All() {
		if s.State != tiered.DeleteStarted && !isNotice(s) {
			marks = append(marks, s)
		}
	}
	// The catalog commits records in their order. So when the notices close, no late deletion can change anything any more.
	marks = append(marks, openNotices(f.view)...)
	marks = append(marks, notice)
	if err := t.record(ctx, tiered.DeleteStarted, marks...); err != nil {
		return fmt.Errorf("cannot write to %s: %w", tiered.MetadataTopic, err)
	}
	t.deletions.add(p.id)
	return nil
}

// giveNotice commits a notice, and reports whether tiering was still off after that. If so, the notice precedes the next switching on.
func (t *Tasks) giveNotice(ctx context.Context, p *partition, f facts, notice tiered.Segment) (isOff bool, err error) {
	err = withTimeout(ctx, func(ctx context.Context) error { return t.o.Catalog.Add(ctx, notice) })
	if err != nil {
		return false, fmt.Errorf("cannot write to %s: %w", tiered.MetadataTopic, err)
	}
	if err := t.awaitMetadata(ctx); err != nil {
		return false, err
	}
	now, l := t.readFacts(p.currentReplica(), f.view)
	return l != nil && now.mode == switchedOff && now.role == f.role && now.localStart == now.lineage.Start, nil
}

// onPeriod is a time in which each survey of a replica has found tiering on.
type onPeriod struct {
	synced atomic.Bool // the catalog on this broker has caught up in this time, so it has all notices from before
}

// hasAllNotices reports whether the views from now on have the notices from before tiering was switched on.
func (p *partition) hasAllNotices() bool {
	period := p.onPeriod.Load()
	return period != nil && period.synced.Load()
}

// undisputedEnd returns how much of the copied part of a log no late deletion can reach, and queues the work that frees the rest.
func (t *Tasks) undisputedEnd(p *partition, f facts, copied int64, hasAllNotices bool) int64 {
	p.onPeriod.CompareAndSwap(nil, &onPeriod{})
	if !hasAllNotices && copied > f.localStart || len(overdueNotices(f.view, f.nowMs)) > 0 {
		t.noticeChecks.add(p.id)
	}
	if !hasAllNotices || len(openNotices(f.view)) > 0 {
		return f.localStart
	}
	return copied
}

// checkNotices lets the catalog catch up, and closes the overdue notices. Each replica does so, because a leader of Apache Kafka would not.
//
// Time alone ends no notice: a deletion can stay uncommitted in the catalog's log for any time, but the closing record comes after it.
func (t *Tasks) checkNotices(ctx context.Context, id tiered.Partition) (more bool, err error) {
	p := t.partition(id)
	if p == nil {
		return false, nil
	}
	period := p.onPeriod.Load()
	if period == nil {
		return false, nil
	}
	view, err := t.currentView(ctx, id)
	if err != nil {
		return false, err
	}
	period.synced.Store(true)
	t.surveys.add(id)
	return false, t.record(ctx, tiered.DeleteStarted, overdueNotices(view, t.o.Now().UnixMilli())...)
}
