package tasks

import (
	"context"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// lateDeletion bounds how late a deletion record can reach the catalog. It is much longer than a
// leader retries the write, and much longer than a hanging broker can remain the leader of a
// catalog partition.
const lateDeletion = 5 * time.Minute

// undisputedEnd returns copied, the end of the uploaded range, unless the catalog announces a
// pending deletion of the remote segments. In that case it returns the local log start, so that no
// local segment is deleted.
func undisputedEnd(f facts, copied int64) int64 {
	if len(openNotices(f.view)) > 0 {
		return f.localStart
	}
	return copied
}

// checkNotices closes overdue notices. A notice is a catalog entry that announces the deletion of
// the remote segments, and blocks local retention while it is open. Every replica closes notices,
// because an Apache Kafka leader would not.
//
// A notice must be closed by a record, and never just time out. A deletion can stay uncommitted in
// the catalog's log indefinitely, but it is committed before the closing record that follows it.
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

// overdueNotices returns the announcements of remote segment deletions that have been open for so
// long that the deletion records are no longer expected. The wait begins when this process first
// sees an announcement, so that no wrong clock can shorten it.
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
