package tasks

import (
	"context"
	"sync/atomic"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// lateDeletion is much longer than a leader tries to record a deletion, and than a broker can hang and still lead a partition of the catalog.
const lateDeletion = 5 * time.Minute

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
	if len(p.overdueNotices(f.view)) > 0 || !hasAllNotices && copied > f.localStart {
		t.noticeChecks.add(p.id)
	}
	if !hasAllNotices || len(openNotices(f.view)) > 0 {
		return f.localStart
	}
	return p.givenUp.safeEnd(f, copied)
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
	return false, t.record(ctx, tiered.DeleteStarted, p.overdueNotices(view)...)
}

// overdueNotices returns the open notices whose deletions are no longer expected. The wait begins when this process first sees a notice,
// so that no wrong clock can shorten the wait.
func (p *partition) overdueNotices(view catalog.View) []tiered.Segment {
	p.mu.Lock()
	defer p.mu.Unlock()
	var overdue []tiered.Segment
	firstSeen := map[metadata.UUID]time.Time{}
	for _, s := range openNotices(view) {
		since, found := p.noticesSeen[s.ID]
		if !found {
			since = time.Now()
		}
		firstSeen[s.ID] = since
		if time.Since(since) > lateDeletion {
			overdue = append(overdue, s)
		}
	}
	p.noticesSeen = firstSeen
	return overdue
}
