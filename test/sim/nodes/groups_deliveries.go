package nodes

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// deliveries tracks the delivery state of each record of a share group.
type deliveries struct {
	mu         sync.Mutex
	partitions map[task]*sharedPartition
}

// sharedPartition tracks the deliveries from one partition to a share group, since the group's
// offsets were last reset or deleted.
type sharedPartition struct {
	start int64 // the first offset that the group must get
	// isPinned means that the start field is known exactly. If it is not, and the group starts at
	// the latest offset, the field holds the lowest offset delivered so far.
	isPinned bool
	resetAt  time.Time
	records  map[int64]*sharedRecord
}

type sharedRecord struct {
	latest      *delivery
	finished    bool      // a member has tried to accept or reject the record
	confirmed   *delivery // the first delivery whose accept or reject succeeded, or nil
	confirmedAt time.Time
	finishedBy  *member // the member known to have finished the record, or nil
}

// delivery is one record that one member has acquired.
type delivery struct {
	member    *member
	broker    string
	partition task
	offset    int64
	requested time.Time // when the fetch was sent, which is before the lock began
	due       time.Time // when the member finishes processing and may acknowledge
	verdict   int8

	// deliveries.mu guards the following fields.
	shared  *sharedPartition
	dropped bool // the member has acknowledged it, or has ended its session
	isLate  bool // the record was known to be finished when the member acknowledged it
}

// isLocked reports whether the lock cannot have expired yet. The broker's clock counts whole
// milliseconds.
func (d *delivery) isLocked() bool { return time.Since(d.requested) < recordLock-time.Millisecond }

// isUndisturbed reports whether the broker that delivered the record is sure to have led the
// partition without interruption since the given time.
func (d *delivery) isUndisturbed(since time.Time) bool {
	w := d.member.world
	t, exists := w.topics.withID(d.partition.topicID)
	return exists && !w.disturbances.since(since, d.broker, t.name)
}

// keepsLock reports whether the member must still hold the record's lock, unless it gave the lock
// up itself. That is so if the lock has not timed out and the leader has not changed.
func (d *delivery) keepsLock() bool { return d.isLocked() && d.isUndisturbed(d.requested) }

func (d *delivery) isSameRecord(other *delivery) bool {
	return d.partition == other.partition && d.offset == other.offset
}

func (d *delivery) String() string { return fmt.Sprintf("offset %d of %v", d.offset, d.partition) }

func (all *deliveries) partition(p task) *sharedPartition {
	if all.partitions == nil {
		all.partitions = map[task]*sharedPartition{}
	}
	if all.partitions[p] == nil {
		all.partitions[p] = &sharedPartition{records: map[int64]*sharedRecord{}}
	}
	return all.partitions[p]
}

// add records a delivery. It checks that the record was neither locked by a consumer nor already
// accepted or rejected.
func (all *deliveries) add(d *delivery) {
	all.mu.Lock()
	defer all.mu.Unlock()
	w := d.member.world
	p := all.partition(d.partition)
	d.shared = p
	if !p.isPinned && d.member.group.startsLate && (len(p.records) == 0 || d.offset < p.start) {
		p.start = d.offset
	}
	if d.offset < p.start && d.isUndisturbed(p.resetAt) {
		w.violate("a reset is ignored: %v gets %v, but the group starts at %d", d.member, d, p.start)
	}
	r := p.records[d.offset]
	if r == nil {
		p.records[d.offset] = &sharedRecord{latest: d}
		return
	}
	before := r.latest
	if !before.dropped && before.keepsLock() && d.keepsLock() {
		w.violate("two holders: %v gets %v while %v has its lock", d.member, d, before.member)
	}
	if r.confirmed != nil && r.confirmedAt.Before(d.requested) && d.isUndisturbed(d.requested) {
		w.violate("a finished record is delivered again: %v gets %v, which %v has finished", d.member, d, r.confirmed.member)
	}
	r.latest = d
}

func (all *deliveries) drop(records []*delivery) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, d := range records {
		d.dropped = true
	}
}

// acknowledging updates the tracked records before their acknowledgements are sent. It does not
// wait for the response, because even an acknowledgement that returns an error may take effect.
func (all *deliveries) acknowledging(records []*delivery) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, d := range records {
		r := d.shared.records[d.offset]
		d.dropped = true
		d.isLate = r.confirmed != nil
		if d.verdict != releaseRecord {
			r.finished = true
		}
	}
}

// acknowledged checks the broker's response to a share consumer's acknowledgements for one
// partition. They must succeed if, and only if, both conditions hold:
//   - The consumer holds the lock on at least one of the records.
//   - Each of the other records was already accepted or rejected, by any consumer.
func (all *deliveries) acknowledged(records []*delivery, err error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	first := records[0]
	w := first.member.world
	isBeforeReset := func(d *delivery) bool { return d.shared != all.partitions[d.partition] }
	if !slices.ContainsFunc(records, isBeforeReset) {
		open := slices.DeleteFunc(slices.Clone(records), func(d *delivery) bool { return d.isLate })
		mayBeLost := func(d *delivery) bool { return !d.keepsLock() }
		if errors.Is(err, kerr.InvalidRecordState) && len(open) > 0 && !slices.ContainsFunc(open, mayBeLost) {
			w.violate("a lock is lost: %v cannot acknowledge %v: %v", first.member, open[0], err)
		}
		if err == nil {
			checkConfirmed(first, open)
		}
	}
	for _, d := range records {
		r := d.shared.records[d.offset]
		if err == nil && d.verdict != releaseRecord && r.confirmed == nil {
			r.confirmed = d
			r.confirmedAt = time.Now()
		}
	}
}

// checkConfirmed checks that a successful acknowledgement does not imply that two consumers held
// the same record. The open argument lists the acknowledged records, except those already known to
// be accepted or rejected.
func checkConfirmed(first *delivery, open []*delivery) {
	m := first.member
	if len(open) == 0 {
		m.world.violate("two holders: %v is told that it has acknowledged %v, but all its records were finished", m, first)
	}
	for _, d := range open {
		// Another member may legitimately have acquired a released record by now.
		if d.verdict == releaseRecord {
			continue
		}
		r := d.shared.records[d.offset]
		if other := r.latest; other.member != m && !other.dropped && other.keepsLock() {
			m.world.violate("two holders: %v is told that it has finished %v while %v has its lock", m, d, other.member)
		}
		// If the request covered several records, the response does not say which of them the
		// member still had locked.
		if len(open) > 1 {
			continue
		}
		if r.finishedBy != nil && r.finishedBy != m {
			m.world.violate("two holders: both %v and %v have held %v until they finished it", r.finishedBy, m, d)
		}
		r.finishedBy = m
	}
}

// forget discards the tracked state of partitions, including the records that members still hold.
// It is called before a reset or deletion, while no member fetches.
func (all *deliveries) forget(partitions []task) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, p := range partitions {
		delete(all.partitions, p)
	}
}

// reset records that the share group's start offset for a partition was reset to the given offset.
// It discards all deliveries that were tracked for that partition.
func (all *deliveries) reset(partition task, offset int64) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.partitions, partition)
	p := all.partition(partition)
	p.start = offset
	p.isPinned = true
	p.resetAt = time.Now()
}

// topicGrows records that partitions were added to a topic. If the share group already consumes the
// topic, it must receive every record of the new partitions, even if it starts to fetch them late.
func (all *deliveries) topicGrows(before, added []task) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if slices.ContainsFunc(before, func(p task) bool { return len(all.partition(p).records) > 0 }) {
		for _, p := range added {
			all.partition(p).isPinned = true
		}
	}
}

// checkFinished returns an error if the group must get the record at an offset, and no member has
// finished it.
func (all *deliveries) checkFinished(g *group, partition task, offset int64) error {
	all.mu.Lock()
	defer all.mu.Unlock()
	p := all.partition(partition)
	if g.startsLate && !p.isPinned && len(p.records) == 0 {
		return fmt.Errorf("group %s gets nothing of %v", g.id, partition)
	}
	if r := p.records[offset]; offset >= p.start && (r == nil || !r.finished) {
		return fmt.Errorf("group %s has not finished offset %d of %v, and does not get it", g.id, offset, partition)
	}
	return nil
}

// checkDeliveries waits until each share group has accepted or rejected all records up to the
// current end offsets, and until that progress is persisted.
func (w *groupWorld) checkDeliveries() {
	w.settle()
	w.logf("check the deliveries")
	ends := w.topics.endOffsets()
	for _, g := range w.groups {
		if g.kind != shareKind {
			continue
		}
		for _, partition := range w.subscribedTasks(g.members...) {
			// Apply the timeout to each record separately. After an offset reset, the consumers
			// need a long time to read the whole topic again.
			for offset := range ends[partition] {
				w.await("a record is skipped", func() error { return g.deliveries.checkFinished(g, partition, offset) })
			}
			w.await("a share partition makes no progress", func() error { return w.checkStoredStart(g, partition, ends[partition]) })
		}
	}
}

func (w *groupWorld) checkStoredStart(g *group, partition task, least int64) error {
	t, _ := w.topics.withID(partition.topicID)
	req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{
		GroupID: g.id,
		Topics:  []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: t.name, Partitions: []int32{partition.partition}}},
	}}}
	resp, err := askCoordinator[*kmsg.DescribeShareGroupOffsetsResponse](w.admin, g.id, req)
	if err != nil {
		return err
	}
	if start := resp.Groups[0].Topics[0].Partitions[0].StartOffset; max(start, 0) < least {
		return fmt.Errorf("group %s has the start offset %d in %v, want at least %d", g.id, start, partition, least)
	}
	return nil
}
