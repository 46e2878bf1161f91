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

// sharedPartition is a partition of a share group since its last reset or deletion.
type sharedPartition struct {
	start int64 // the first offset that the group must get
	// isPinned is set if start is known. Otherwise, for a group that starts at the latest offset,
	// start is the lowest offset delivered.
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
	due       time.Time // when the member has done its work
	verdict   int8

	// deliveries.mu guards the following fields.
	shared  *sharedPartition
	dropped bool // the member has acknowledged it, or has ended its session
	isLate  bool // the record was known to be finished when the member acknowledged it
}

// isLocked reports whether the lock cannot have expired yet. The broker's clock counts whole
// milliseconds.
func (d *delivery) isLocked() bool { return time.Since(d.requested) < recordLock-time.Millisecond }

// isUndisturbed reports whether the broker has been the leader of the partition all the time since
// then.
func (d *delivery) isUndisturbed(since time.Time) bool {
	w := d.member.world
	t, exists := w.topics.withID(d.partition.topicID)
	return exists && !w.disturbances.since(since, d.broker, t.name)
}

// keepsLock reports whether only the member itself can have ended the lock.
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

// add notes a delivery, and checks that the record was free.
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

// acknowledging is called before acknowledgements are sent. They may take effect whatever the
// answer is.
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

// acknowledged checks the response to the acknowledgements of one partition. They must succeed if
// the member holds at least one of the records, and all other records are finished (accepted or
// rejected by any member). Otherwise they must fail.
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

// checkConfirmed checks a successful acknowledgement. open contains the acknowledged records that
// were not already known to be finished.
func checkConfirmed(first *delivery, open []*delivery) {
	m := first.member
	if len(open) == 0 {
		m.world.violate("two holders: %v is told that it has acknowledged %v, but all its records were finished", m, first)
	}
	for _, d := range open {
		if d.verdict == releaseRecord { // another member may have got it since
			continue
		}
		r := d.shared.records[d.offset]
		if other := r.latest; other.member != m && !other.dropped && other.keepsLock() {
			m.world.violate("two holders: %v is told that it has finished %v while %v has its lock", m, d, other.member)
		}
		// Among several records, the answer does not say which ones the member still held.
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

// reset is like forget, but also sets the offset at which the partition must start.
func (all *deliveries) reset(partition task, offset int64) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.partitions, partition)
	p := all.partition(partition)
	p.start = offset
	p.isPinned = true
	p.resetAt = time.Now()
}

// topicGrows notes that a group which already reads a topic must get all records of the new
// partitions, also if it starts late.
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

// checkDeliveries waits until the share groups have finished all records that are acknowledged by
// now, and have stored that.
func (w *groupWorld) checkDeliveries() {
	w.settle()
	w.logf("check the deliveries")
	ends := w.topics.endOffsets()
	for _, g := range w.groups {
		if g.kind != shareKind {
			continue
		}
		for _, partition := range w.subscribedTasks(g.members...) {
			// Each record has its own time limit, because members need long for all of a topic
			// after a reset.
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
