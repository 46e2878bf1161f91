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
	// maxDeletedTopics bounds the deleted topics that are remembered. Each is needed only until the catalog has recorded it.
	maxDeletedTopics = 100_000
	// forgottenAfter is how long a deletion may be unfinished before a broker that does not lead the partition takes it up.
	forgottenAfter = 5 * time.Minute
	// ownerTimeout is how long the record of a deleted topic waits for a store that hangs.
	ownerTimeout = 2 * time.Second

	// Unfinished uploads are looked for soon after the start, and then a few times a day. No upload that runs is as old as uploadAge.
	firstAbort    = 10 * time.Minute
	abortInterval = 6 * time.Hour
	uploadAge     = 24 * time.Hour
)

// sweeper is the state of the work that depends on no replica.
type sweeper struct {
	wake chan struct{}

	mu           sync.Mutex // a leaf
	deleted      map[metadata.UUID]bool
	deletedOrder []metadata.UUID
	fresh        []metadata.UUID         // deleted since the last sweep
	purged       map[metadata.UUID]int64 // see TopicPurged
	unknown      map[string]time.Time    // since when topics have had segments, and neither exist nor are known to be deleted
}

// progress says since when a partition of a deleted topic has had a number of segments.
type progress struct {
	segments int
	since    time.Time
}

// TopicsDeleted says that this broker has seen the committed deletion of topics, whether or not it had replicas of them. A topic
// that the metadata merely lacks must not be named: the metadata may lag, or may have been restored. It does not wait.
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

// unknownTopics returns a map that nobody changes.
func (s *sweeper) unknownTopics() map[string]time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unknown
}

// isDeleted reports whether all segments of a partition must go. That takes a deletion which a broker has seen, or the metadata remembers.
// Even then, a topic that exists again under its id, after a restore of the metadata, keeps what is left.
func (t *Tasks) isDeleted(id tiered.Partition, view catalog.View) bool {
	return (view.PartitionDeleted() || t.sweeper.sawDeleted(id.TopicID)) && !t.o.TopicExists(id.TopicID)
}

// sweepCatalog looks at all partitions of the catalog at each interval, and when a topic was deleted. Only deletions take requests.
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

// sweep queues the deletions that no leader will do. It gets and returns the partitions of deleted topics that have segments left.
func (t *Tasks) sweep(ctx context.Context, before map[tiered.Partition]progress) map[tiered.Partition]progress {
	notOwner := sync.OnceValue(func() error { return t.notOwner(ctx) })
	// A broker may come to markDeleted much later: when it steps in for another one, or when a restore has added the first
	// segments. Its cluster may be the owner by then. So a cluster that only reads forgets its deletions at once.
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
			t.sweeper.noteDeleted([]metadata.UUID{id.TopicID}) // the mark of one partition stands for all of its topic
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
		// One broker is in charge. But it may have missed the deletion, or be Apache Kafka, so the others step in.
		if !leads && time.Since(last.since) < t.o.Interval {
			continue
		}
		if !marked[id.TopicID] && t.reachable(id) == nil {
			// The first mark does not wait in the queue of deletions, which a store that hangs holds up. If it fails, the deletion
			// tries again and reports why.
			_ = t.markDeleted(ctx, id, notOwner())
			marked[id.TopicID] = true
		}
		t.deletions.add(id)
	}
	t.sweeper.noteUnknown(unknown)
	return deleting
}

// readCatalog returns the partitions that have segments, and the topics whose deletion is recorded.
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

// markDeleted records in the catalog that the topic of a partition was deleted, so that this outlasts the process, and an outage
// of the store.
//
// A cluster that only reads the prefix of another one has deleted its own topic, not that cluster's. If it recorded that, it would
// delete the objects when it takes the prefix over. So it forgets the deletion, and returns notOwner.
func (t *Tasks) markDeleted(ctx context.Context, id tiered.Partition, notOwner error) error {
	if notOwner != nil {
		t.sweeper.forgetDeleted(id.TopicID)
		return notOwner
	}
	return writeCatalog(ctx, func(ctx context.Context) error { return t.o.Catalog.MarkDeleted(ctx, id) })
}

// notOwner returns an error only if the store says that the prefix is another cluster's.
func (t *Tasks) notOwner(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, ownerTimeout)
	defer cancel()
	err := t.o.Guard.Allow(ctx)
	if errors.Is(err, owner.ErrNotOwner) {
		return err
	}
	return nil
}

// segmentsOfDeletedTopic returns the next segments of a deleted topic.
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

// forgottenDeletions returns segments whose deletion began long ago. Their topic may have no tiering any more, or no leader.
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

// abortOldUploads removes the parts of uploads whose brokers were killed. S3 charges for them, and lists them nowhere else.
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
