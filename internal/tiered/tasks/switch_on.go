package tasks

import (
	"context"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// lateDeletion is the longest expected delay until a record about a segment's deletion reaches
// __remote_log_metadata. It far exceeds the time for which a leader retries that write. It also far
// exceeds the time for which a hung broker can keep leading a partition of that topic.
const lateDeletion = 5 * time.Minute

// undisputedEnd returns the offset below which local segments may be deleted. Normally that is the
// copied argument, the end of the uploaded segments. If the remote segments are about to be
// deleted, it is the local log start, so that all local segments stay.
func undisputedEnd(f facts, copied int64) int64 {
	if len(openNotices(f.view)) > 0 {
		return f.localStart
	}
	return copied
}

// checkNotices closes deletion notices that have been open for too long. A notice is an entry in
// __remote_log_metadata which says that a partition's remote segments are about to be deleted. It
// blocks local retention while it is open. Every replica closes notices, because an Apache Kafka
// leader would not.
//
// A notice is closed by writing a record, and never just times out. The deletion records may stay
// uncommitted for any length of time. But once the closing record is committed, so is every
// deletion before it.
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
