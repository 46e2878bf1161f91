package tasks

import (
	"context"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// lateDeletion is a generous bound on how long the record of a segment's deletion takes to reach
// __remote_log_metadata. It allows for retried writes and for a hung partition leader.
const lateDeletion = 5 * time.Minute

// undisputedEnd returns the offset below which local segments may be deleted. Normally it returns
// the copied argument, which is the end offset of the uploaded segments. But if the remote segments
// are about to be deleted, all local segments must stay, so it returns the local log start offset.
func undisputedEnd(f facts, copied int64) int64 {
	if len(openNotices(f.view)) > 0 {
		return f.localStart
	}
	return copied
}

// checkNotices closes deletion notices that have been open for too long. A notice is an entry in
// __remote_log_metadata which says that a partition's remote segments are about to be deleted.
// While a notice is open, local retention deletes nothing. Followers run this check as well as the
// leader, because the leader may be an Apache Kafka broker, which closes no notices.
//
// An old notice cannot simply be ignored. The deletions may already be in __remote_log_metadata,
// but uncommitted and thus invisible. So a notice is closed by appending a record to that topic. A
// broker that sees the closing record has also seen all earlier deletions.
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

// overdueNotices returns the deletion notices that have been open for longer than lateDeletion. A
// notice is an entry in __remote_log_metadata which says that remote segments are about to be
// deleted. Its age is measured from when this process first saw it, so that another broker's wrong
// clock cannot make it look older.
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
