package tasks

import (
	"context"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// lateDeletion is the longest expected delay until a record about a segment's deletion reaches
// __remote_log_metadata. It is far longer than both causes of delay:
//   - The broker that deletes the segment retries a failed write.
//   - A hung broker still leads the partition of __remote_log_metadata.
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
// A notice must not simply time out, because the records that delete the segments may be written
// but not yet committed. So closing a notice appends a record. Once that record is committed, all
// deletions before it are committed too.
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
