package tasks

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// deleteStep deletes one batch of the segments of a partition. This broker need not have a replica of it.
func (t *Tasks) deleteStep(ctx context.Context, id tiered.Partition) (more bool, err error) {
	more, err = t.deleteNext(ctx, id)
	if err != nil && ctx.Err() == nil && !isPassing(t.deletions, id, err) && t.mayLog("failed deletions", id) {
		t.o.Log.Warn("cannot delete segments from the remote store; the deletion is retried",
			"topic", id.Topic, "partition", id.Index, "error", err)
	}
	return more, err
}

func (t *Tasks) deleteNext(ctx context.Context, id tiered.Partition) (more bool, err error) {
	if err := t.reachable(id); err != nil {
		return false, err
	}
	abandoned := t.abandoned.of(id) // before the view is taken, so that the view has them
	if err := t.synced(ctx, id); err != nil {
		return false, fmt.Errorf("cannot read %s: %w", tiered.MetadataTopic, err)
	}
	view, err := t.o.Catalog.View(id)
	if err != nil {
		return false, err
	}
	var due []tiered.Segment
	var planErr error
	if t.isDeleted(id, view) {
		due, planErr = t.segmentsOfDeletedTopic(ctx, id, view)
	} else {
		due, planErr = t.expire(ctx, id, view)
	}
	if len(due) == 0 && t.o.Catalog.Leads(id) {
		due = t.forgottenDeletions(view)
	}
	if err := t.deleteSegments(ctx, id, view, withAbandoned(due, abandoned)); err != nil {
		return false, err
	}
	t.abandoned.remove(id, abandoned)
	return len(due) >= deletionBatch, planErr
}

// expire raises the start of a log that this broker leads, and returns the segments that must be deleted.
func (t *Tasks) expire(ctx context.Context, id tiered.Partition, view catalog.View) ([]tiered.Segment, error) {
	p := t.partition(id)
	if p == nil {
		return nil, nil
	}
	replica := p.currentReplica()
	f, l := t.readFacts(replica, view)
	if l == nil || !planDeletion(f).hasWork(f) {
		return nil, nil
	}
	// Switching off deletes the copies of local segments too. The topic may be switched on again before the catalog shows that.
	planned := f.mode
	if planned == switchedOff {
		p.givingUp.Store(true)
	}
	// A broker that is cut off from the controllers may still think that it leads, and have settings that were changed long ago:
	// a short retention, or tiering switched off. It would delete what the real leader has copied. So the plan that counts is
	// made with metadata that is newer than the view.
	if t.o.AwaitMetadata != nil {
		if err := withTimeout(ctx, t.o.AwaitMetadata); err != nil {
			return nil, fmt.Errorf("cannot tell whether this broker still leads: %w", err)
		}
	}
	f, l = t.readFacts(replica, view)
	if l == nil || f.mode != planned {
		return nil, nil
	}
	plan := planDeletion(f)
	if plan.start == f.lineage.Start {
		return plan.segments, nil
	}
	if err := replica.RaiseStart(plan.start, f.role.Epoch); err != nil {
		return nil, fmt.Errorf("cannot raise the log start to %d: %w", plan.start, ofCluster(err))
	}
	t.o.Log.Info("raised the log start past remote segments", "topic", id.Topic, "partition", id.Index, "log_start", plan.start)
	f, l = t.readFacts(replica, view)
	if l == nil || f.mode != planned {
		return nil, nil
	}
	return planDeletion(f).segments, nil
}

// deleteSegments deletes segments in three steps, after each of which any broker can go on. No object goes before the catalog has
// committed that its segment is being deleted, so no replica counts on a segment that is gone. Of the segments that are not in the
// view, it deletes only the objects.
func (t *Tasks) deleteSegments(ctx context.Context, id tiered.Partition, view catalog.View, segments []tiered.Segment) error {
	if len(segments) == 0 {
		t.endGivingUp(id)
		return nil
	}
	var known, unmarked []tiered.Segment
	for _, s := range segments {
		recorded, found := view.Get(s.First, s.ID)
		if found {
			known = append(known, s)
		}
		if found && recorded.State != tiered.DeleteStarted {
			unmarked = append(unmarked, s)
		}
	}
	if err := t.o.Guard.Allow(ctx); err != nil {
		if ctx.Err() == nil && !isPassing(t.deletions, id, err) {
			t.counters.add(id.Topic, Counters{DeleteErrors: 1})
		}
		return err
	}
	if err := t.record(ctx, tiered.DeleteStarted, unmarked...); err != nil {
		return fmt.Errorf("cannot write to %s: %w", tiered.MetadataTopic, err)
	}
	t.endGivingUp(id)
	t.counters.add(id.Topic, Counters{DeleteRequests: int64(len(segments))})
	if err := t.deleteObjects(ctx, id, segments); err != nil {
		if ctx.Err() == nil {
			t.counters.add(id.Topic, Counters{DeleteErrors: int64(len(segments))})
		}
		return err
	}
	if err := t.record(ctx, tiered.DeleteFinished, known...); err != nil {
		return fmt.Errorf("cannot write to %s: %w", tiered.MetadataTopic, err)
	}
	t.o.Log.Info("deleted segments from the remote store", "topic", id.Topic, "partition", id.Index, "segments", len(segments))
	t.Changed(id)
	return nil
}

// deleteObjects removes the objects of a batch. Some stores need a request for each object. If such a store fails now and then, a
// deletion that always began anew might never end. So each failed step halves the size of the parts in which the next step deletes,
// and each deleted part earns one retry. A store that is down gets no retries.
//
// The catalog still learns of the batch as a whole: Apache Kafka takes the first segment that is left there for the log start.
func (t *Tasks) deleteObjects(ctx context.Context, id tiered.Partition, segments []tiered.Segment) error {
	partSize := max(len(segments)>>t.deletions.failureOf(id).count, 1)
	retries := 0
	for len(segments) > 0 {
		err := t.o.Guard.Allow(ctx) // the work so far may have taken longer than the last answer holds
		if err != nil {
			return err
		}
		part := segments[:min(partSize, len(segments))]
		err = t.o.Bucket.Delete(ctx, part...)
		switch {
		case err == nil:
			segments = segments[len(part):]
			retries = min(retries+1, maxRetriesOfPart)
		case retries == 0:
			return err
		default:
			retries--
		}
	}
	return nil
}

// maxRetriesOfPart ends a step soon if the store goes down in the middle of it.
const maxRetriesOfPart = 3

// endGivingUp lets a replica count on the catalog again, which now shows all deletions that this broker has begun.
func (t *Tasks) endGivingUp(id tiered.Partition) {
	p := t.partition(id)
	if p != nil && p.givingUp.Swap(false) {
		t.Changed(id)
	}
}

// withAbandoned adds the abandoned copies to a batch that lacks them.
func withAbandoned(batch, abandoned []tiered.Segment) []tiered.Segment {
	for _, s := range abandoned {
		if !containsSegment(batch, s) {
			batch = append(batch, s)
		}
	}
	return batch
}

// abandon has a copy deleted that this process began, and that can never become finished: its CopyFinished was never sent, or was
// refused. Nobody else can know that, so this broker does it even if it no longer leads.
func (t *Tasks) abandon(s tiered.Segment) {
	t.abandoned.add(s)
	t.deletions.add(s.Partition)
}

// maxAbandoned bounds the abandoned copies that are remembered for a partition. The leader deletes the others when finished segments
// have their records.
const maxAbandoned = 30

// abandonedCopies holds the abandoned copies until they are deleted.
type abandonedCopies struct {
	mu     sync.Mutex // a leaf
	copies map[tiered.Partition][]tiered.Segment
}

func (a *abandonedCopies) add(s tiered.Segment) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.copies == nil {
		a.copies = map[tiered.Partition][]tiered.Segment{}
	}
	list := append(a.copies[s.Partition], s)
	a.copies[s.Partition] = list[max(len(list)-maxAbandoned, 0):]
}

func (a *abandonedCopies) of(id tiered.Partition) []tiered.Segment {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.copies[id])
}

func (a *abandonedCopies) remove(id tiered.Partition, deleted []tiered.Segment) {
	a.mu.Lock()
	defer a.mu.Unlock()
	left := slices.DeleteFunc(a.copies[id], func(s tiered.Segment) bool { return containsSegment(deleted, s) })
	if len(left) == 0 {
		delete(a.copies, id)
		return
	}
	a.copies[id] = left
}

func containsSegment(list []tiered.Segment, s tiered.Segment) bool {
	return slices.ContainsFunc(list, func(other tiered.Segment) bool { return other.ID == s.ID })
}
