package tasks

import (
	"context"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// lateDeletion is much longer than a leader tries to record a deletion, and than a broker can hang and still lead a partition of the catalog.
const lateDeletion = 5 * time.Minute

// undisputedEnd returns how much of the copied part of a log no announced deletion can reach.
func undisputedEnd(f facts, copied int64) int64 {
	if len(openNotices(f.view)) > 0 {
		return f.localStart
	}
	return copied
}

// checkNotices closes the overdue notices. Each replica does so, because a leader of Apache Kafka would not.
//
// Time alone ends no notice: a deletion can stay uncommitted in the catalog's log for any time, but the closing record comes after it.
func (t *Tasks) checkNotices(ctx context.Context, id tiered.Partition) (more bool, err error) {
	p := t.partition(id)
	if p == nil {
		return false, nil
	}
	view, err := t.currentView(ctx, id)
	if err != nil {
		return false, err
	}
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
