package tasks

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/wake"
	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/owner"
)

const (
	// maxDeletedTopics limits the ids of deleted topics that are kept in memory. An id is needed
	// only until the deletion is recorded in __remote_log_metadata.
	maxDeletedTopics = 100_000
	// forgottenAfter is how long the deletion of a remote segment may stay unfinished. After that,
	// a broker other than the partition's leader completes it.
	forgottenAfter = 5 * time.Minute
	// ownerTimeout limits the check that this cluster owns the bucket prefix. That check runs
	// before a deleted topic's remote segments are marked for deletion.
	ownerTimeout = 2 * time.Second

	// Abandoned multipart uploads are aborted soon after the broker starts, and then a few times a
	// day. An upload counts as abandoned if it is older than uploadAge, because no upload runs that
	// long.
	firstAbort    = 10 * time.Minute
	abortInterval = 6 * time.Hour
	uploadAge     = 24 * time.Hour
)

// sweeper holds the state for deleting the remote segments of deleted topics. A broker can do that
// work without having a replica of the topic.
type sweeper struct {
	wake chan struct{}

	mu           sync.Mutex // no other lock is acquired while mu is held
	deleted      map[metadata.UUID]bool
	deletedOrder []metadata.UUID
	fresh        []metadata.UUID         // topics deleted since the last sweep
	purged       map[metadata.UUID]int64 // topics purged from the trash, with their deletion time in ms
	// unknown contains the topics that have remote segments and are missing from the metadata, but
	// are not known to have been deleted. The value is when that was first noticed.
	unknown map[string]time.Time
}

// progress records how many segments a deleted partition has left, and when that number last
// changed.
type progress struct {
	segments int
	since    time.Time
}

// TopicsDeleted schedules the deletion of all remote segments of the given topics, even if this
// broker had no replicas of them. It does not block.
//
// The caller must have seen the committed deletion of each topic. Absence from the metadata is not
// enough, because the metadata may lag, or may come from an old backup.
func (t *Tasks) TopicsDeleted(ids ...metadata.UUID) {
	if len(ids) == 0 {
		return
	}
	t.sweeper.noteDeleted(ids)
	t.sweeper.noteFresh(ids)
	wake.Up(t.sweeper.wake)
}

func (s *sweeper) noteFresh(ids []metadata.UUID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fresh = append(s.fresh, ids...)
}

func (s *sweeper) takeFresh() []metadata.UUID {
	s.mu.Lock()
	defer s.mu.Unlock()
	fresh := s.fresh
	s.fresh = nil
	return fresh
}

func (s *sweeper) noteDeleted(ids []metadata.UUID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range ids {
		s.deleted[id] = true
	}
	s.deletedOrder = append(s.deletedOrder, ids...)
	for len(s.deletedOrder) > maxDeletedTopics {
		delete(s.deleted, s.deletedOrder[0])
		s.deletedOrder = s.deletedOrder[1:]
	}
}

func (s *sweeper) sawDeleted(id metadata.UUID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.deleted[id]
}

func (s *sweeper) forgetDeleted(id metadata.UUID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.deleted, id)
}

func (s *sweeper) noteUnknown(topics map[string]bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	unknown := map[string]time.Time{}
	for topic := range topics {
		unknown[topic] = cmp.Or(s.unknown[topic], time.Now())
	}
	s.unknown = unknown
}

// unknownTopics returns the topics that have remote segments but are missing from the metadata. The
// map is never modified in place, so the caller may read it without holding s.mu.
func (s *sweeper) unknownTopics() map[string]time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unknown
}

// isDeleted reports whether a partition's topic was deleted, so that all of its remote segments
// must be deleted. It is not enough that the topic is absent from the metadata: the deletion must
// be recorded in __remote_log_metadata, or this broker must have seen it. The result is false if a
// restore of the metadata has brought the topic id back.
func (t *Tasks) isDeleted(id tiered.Partition, view catalog.View) bool {
	return (view.PartitionDeleted() || t.sweeper.sawDeleted(id.TopicID)) && !t.o.TopicExists(id.TopicID)
}

// sweepCatalog looks for remote segments that no partition leader will delete, such as those of
// deleted topics. It does so periodically, and after each topic deletion. It sends no requests
// unless there is something to delete.
func (t *Tasks) sweepCatalog(ctx context.Context) {
	interval := time.NewTicker(t.o.Interval)
	defer interval.Stop()
	var deleting map[tiered.Partition]progress
	for {
		select {
		case <-interval.C:
		case <-t.sweeper.wake:
		case <-ctx.Done():
			return
		}
		deleting = t.sweep(ctx, deleting)
	}
}

// sweep queues the deletions of remote segments that no partition leader will perform, such as
// those of deleted topics. For each deleted partition that still has segments, it returns how many
// are left. The before argument is the result of the previous call.
func (t *Tasks) sweep(ctx context.Context, before map[tiered.Partition]progress) map[tiered.Partition]progress {
	notOwner := sync.OnceValue(func() error { return t.notOwner(ctx) })
	// If another cluster owns the bucket prefix, deleting a topic in this cluster must not delete
	// the topic's remote segments. In that case, forget right away which topics were just deleted.
	//
	// The ownership check in markDeleted is not enough, because it may run much later. By then this
	// cluster may have become the owner, and would delete the segments.
	for _, id := range t.sweeper.takeFresh() {
		if notOwner() != nil {
			t.sweeper.forgetDeleted(id)
		}
	}
	t.notePurged(ctx)
	views, marked := t.readCatalog()
	t.noteMissedDeletions(ctx, views, marked)
	deleting := map[tiered.Partition]progress{}
	unknown := map[string]bool{}
	for _, view := range views {
		id := view.Partition()
		if marked[id.TopicID] && !t.sweeper.sawDeleted(id.TopicID) {
			// If __remote_log_metadata marks one partition as deleted, the whole topic was deleted.
			t.sweeper.noteDeleted([]metadata.UUID{id.TopicID})
		}
		leads := t.o.Catalog.Leads(id)
		if !t.isDeleted(id, view) {
			if leads && !t.o.TopicExists(id.TopicID) {
				unknown[id.Topic] = true
			}
			if leads && len(t.forgottenDeletions(view)) > 0 {
				t.deletions.add(id)
			}
			continue
		}
		last := before[id]
		if last.segments != view.Len() {
			last = progress{segments: view.Len(), since: time.Now()}
		}
		deleting[id] = last
		// Normally only one broker deletes the remote segments: the leader of the
		// __remote_log_metadata partition that lists them. But that leader may have missed the
		// topic's deletion, or may run Apache Kafka. So any other broker takes over if the number
		// of segments has not changed for t.o.Interval.
		if !leads && time.Since(last.since) < t.o.Interval {
			continue
		}
		if !marked[id.TopicID] && t.reachable(id) == nil {
			// Record in __remote_log_metadata right away that the topic was deleted. The deletion
			// task that is queued below also calls markDeleted, but a hanging object store could
			// delay that task. An error can be ignored here, because the task tries again and
			// reports its own error.
			_ = t.markDeleted(ctx, id, notOwner())
			marked[id.TopicID] = true
		}
		t.deletions.add(id)
	}
	t.sweeper.noteUnknown(unknown)
	return deleting
}

// readCatalog returns the partitions that have remote segments, and the topics that
// __remote_log_metadata marks as deleted.
func (t *Tasks) readCatalog() (views []catalog.View, marked map[metadata.UUID]bool) {
	marked = map[metadata.UUID]bool{}
	for _, id := range t.o.Catalog.Partitions() {
		view, err := t.o.Catalog.View(id)
		if err != nil {
			continue
		}
		if view.PartitionDeleted() {
			marked[id.TopicID] = true
		}
		if view.Len() > 0 {
			views = append(views, view)
		}
	}
	return views, marked
}

// markDeleted records in __remote_log_metadata that a partition's topic was deleted. The record
// ensures that the remote segments get deleted, even after a restart or an outage of the store.
//
// The notOwner argument is non-nil if the segments belong to another cluster. They must then not be
// deleted, even if this cluster becomes their owner later. So markDeleted records nothing, forgets
// that the topic was deleted, and returns notOwner.
func (t *Tasks) markDeleted(ctx context.Context, id tiered.Partition, notOwner error) error {
	if notOwner != nil {
		t.sweeper.forgetDeleted(id.TopicID)
		return notOwner
	}
	return writeCatalog(ctx, func(ctx context.Context) error { return t.o.Catalog.MarkDeleted(ctx, id) })
}

// notOwner returns an error if another cluster is known to own the bucket prefix. If the object
// store fails, the owner is unknown, and notOwner returns nil.
func (t *Tasks) notOwner(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, ownerTimeout)
	defer cancel()
	err := t.o.Guard.Allow(ctx)
	if errors.Is(err, owner.ErrNotOwner) {
		return err
	}
	return nil
}

// segmentsOfDeletedTopic returns the next batch of remote segments to delete for a partition of a
// deleted topic. It first records the topic's deletion in __remote_log_metadata, if that has not
// been done yet.
func (t *Tasks) segmentsOfDeletedTopic(ctx context.Context, id tiered.Partition, view catalog.View) ([]tiered.Segment, error) {
	if view.Len() > 0 && !view.PartitionDeleted() {
		if err := t.markDeleted(ctx, id, t.notOwner(ctx)); err != nil {
			return nil, err
		}
	}
	var segments []tiered.Segment
	for s := range view.All() {
		segments = append(segments, s)
		if len(segments) == deletionBatch {
			break
		}
	}
	return segments, nil
}

// forgottenDeletions returns the remote segments whose deletion began more than forgottenAfter ago,
// and never finished. That can happen if their partition has no leader, or no longer uses tiering.
func (t *Tasks) forgottenDeletions(view catalog.View) []tiered.Segment {
	var segments []tiered.Segment
	longAgoMs := t.o.Now().Add(-forgottenAfter).UnixMilli()
	for s := range view.Unfinished() {
		if s.State == tiered.DeleteStarted && s.EventMs <= longAgoMs && !isNotice(s) {
			segments = append(segments, s)
		}
		if len(segments) == deletionBatch {
			break
		}
	}
	return withLastNotices(segments, view)
}

// abortOldUploads periodically aborts the multipart uploads left by killed brokers. S3 charges for
// their parts, which ordinary listings do not show.
func (t *Tasks) abortOldUploads(ctx context.Context) {
	for wait := firstAbort; clock.Sleep(ctx, wait); wait = abortInterval {
		if len(t.o.Catalog.Partitions()) == 0 || t.o.Guard.Allow(ctx) != nil {
			continue
		}
		aborted, err := t.o.AbortUploads(ctx, t.o.Now().Add(-uploadAge))
		if aborted > 0 {
			t.o.Log.Info("removed unfinished uploads from the remote store", "uploads", aborted)
		}
		if err != nil && ctx.Err() == nil {
			t.o.Log.Warn("cannot remove unfinished uploads from the remote store, so their parts may take up space; "+
				"allow listing and aborting multipart uploads, or give the bucket a lifecycle rule for them", "error", err)
		}
	}
}
