package tasks

import (
	"cmp"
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
	t.logFailedDeletion(ctx, t.deletions, id, err)
	return more, err
}

func (t *Tasks) logFailedDeletion(ctx context.Context, jobs *pool[tiered.Partition], id tiered.Partition, err error) {
	if err != nil && ctx.Err() == nil && !isPassing(jobs, id, err) && t.mayLog("failed deletions", id) {
		t.o.Log.Warn("cannot delete segments from the remote store; the deletion is retried",
			"topic", id.Topic, "partition", id.Index, "error", err)
	}
}

func (t *Tasks) deleteNext(ctx context.Context, id tiered.Partition) (more bool, err error) {
	abandoned := t.abandoned.of(id) // before the view is taken, so that the view has them
	view, err := t.currentView(ctx, id)
	if err != nil {
		return false, err
	}
	var due []tiered.Segment
	var planErr error
	isDeleted := t.isDeleted(id, view)
	if isDeleted {
		due, planErr = t.segmentsOfDeletedTopic(ctx, id, view)
	} else {
		due, planErr = t.unneededSegments(ctx, id, view)
	}
	if len(due) == 0 && t.o.Catalog.Leads(id) {
		due = t.forgottenDeletions(view)
	}
	due = withAbandoned(due, abandoned)
	var lookErr error
	if !isDeleted {
		due, lookErr = t.withoutLastCopies(ctx, view, due)
	}
	if err := t.deleteSegments(ctx, id, view, due); err != nil {
		return false, err
	}
	t.abandoned.remove(id, slices.DeleteFunc(abandoned, func(s tiered.Segment) bool { return !containsSegment(due, s) }))
	return len(due) >= deletionBatch, cmp.Or(planErr, lookErr)
}

// unneededSegments returns the segments that must be deleted, if this broker leads their partition.
func (t *Tasks) unneededSegments(ctx context.Context, id tiered.Partition, view catalog.View) ([]tiered.Segment, error) {
	p := t.partition(id)
	if p == nil {
		return nil, nil
	}
	if _, plan := t.presentPlan(p, view); len(plan.segments) == 0 {
		return nil, nil
	}
	// The store is asked first, because a confirmation can cost the controller a write, and an outage of the store can last for days.
	if err := t.allowDeletion(ctx, id); err != nil {
		return nil, err
	}
	f, plan, err := t.confirmedPlan(ctx, p, view)
	if plan.needsNotice {
		return nil, t.giveUpCopies(ctx, p, f)
	}
	if err != nil || f.mode == switchedOff {
		return plan.segments, err
	}
	return t.withoutRenewals(ctx, p, f, plan.segments)
}

// expireStep raises the start of a log that this broker leads. It has workers of its own, because it must not wait for the store.
func (t *Tasks) expireStep(ctx context.Context, id tiered.Partition) (more bool, err error) {
	p := t.partition(id)
	if p == nil {
		return false, nil
	}
	err = t.raiseStart(ctx, p)
	t.logFailedDeletion(ctx, t.expiries, id, err)
	return false, err
}

func (t *Tasks) raiseStart(ctx context.Context, p *partition) error {
	view, err := t.currentView(ctx, p.id)
	if err != nil {
		return err
	}
	if f, plan := t.presentPlan(p, view); plan.start <= f.lineage.Start {
		return nil
	}
	f, plan, err := t.confirmedPlan(ctx, p, view)
	if plan.start <= f.lineage.Start {
		return err
	}
	if err := p.currentReplica().RaiseStart(plan.start, f.role.Epoch); err != nil {
		return fmt.Errorf("cannot raise the log start to %d: %w", plan.start, ofCluster(err))
	}
	t.o.Log.Info("raised the log start past remote segments", "topic", p.id.Topic, "partition", p.id.Index, "log_start", plan.start)
	t.deletions.add(p.id)
	return nil
}

// presentPlan plans by the metadata that this broker has now. It returns zero values if the replica has no log.
func (t *Tasks) presentPlan(p *partition, view catalog.View) (facts, deletionPlan) {
	f, l := t.readFacts(p.currentReplica(), view)
	if l == nil {
		return facts{}, deletionPlan{}
	}
	return f, planDeletion(f)
}

// confirmedPlan is presentPlan with current metadata. It returns zero values with an error.
//
// A broker that is cut off from the controllers may still think that it leads, and have settings that were changed long ago:
// a short retention, or tiering switched off. It would delete what the real leader has copied. So the plan that counts is
// made with metadata that is newer than the view.
func (t *Tasks) confirmedPlan(ctx context.Context, p *partition, view catalog.View) (facts, deletionPlan, error) {
	if err := t.awaitMetadata(ctx); err != nil {
		return facts{}, deletionPlan{}, err
	}
	f, plan := t.presentPlan(p, view)
	return f, plan, nil
}

// awaitMetadata returns when this broker has the metadata that was committed before the call.
func (t *Tasks) awaitMetadata(ctx context.Context) error {
	if t.o.AwaitMetadata == nil {
		return nil
	}
	if err := withTimeout(ctx, t.o.AwaitMetadata); err != nil {
		return fmt.Errorf("cannot tell whether this broker still leads: %w", err)
	}
	return nil
}

// allowDeletion asks the guard before a deletion is recorded, and counts a refusal.
func (t *Tasks) allowDeletion(ctx context.Context, id tiered.Partition) error {
	err := t.o.Guard.Allow(ctx)
	if err != nil && ctx.Err() == nil && !isPassing(t.deletions, id, err) {
		t.counters.add(id.Topic, Counters{DeleteErrors: 1})
	}
	return err
}

// deleteSegments deletes segments in three steps, after each of which any broker can go on. No object goes before the catalog has
// committed that its segment is being deleted, so no replica counts on a segment that is gone. Of the segments that are not in the
// view, it deletes only the objects.
func (t *Tasks) deleteSegments(ctx context.Context, id tiered.Partition, view catalog.View, segments []tiered.Segment) error {
	if len(segments) == 0 {
		return nil
	}
	if err := t.allowDeletion(ctx, id); err != nil {
		return err
	}
	if err := t.record(ctx, tiered.DeleteStarted, notYet(tiered.DeleteStarted, view, segments)...); err != nil {
		return err
	}
	copies := slices.DeleteFunc(slices.Clone(segments), isNotice)
	t.counters.add(id.Topic, Counters{DeleteRequests: int64(len(copies))})
	deleted, storeErr := t.deleteObjects(ctx, id, copies)
	if storeErr != nil {
		segments = copies[:deleted] // the catalog keeps the progress for the next step
		if ctx.Err() == nil {
			t.counters.add(id.Topic, Counters{DeleteErrors: int64(len(copies) - deleted)})
		}
	}
	if err := t.record(ctx, tiered.DeleteFinished, notYet(tiered.DeleteFinished, view, segments)...); err != nil {
		return cmp.Or(storeErr, err)
	}
	if deleted > 0 {
		t.o.Log.Info("deleted segments from the remote store", "topic", id.Topic, "partition", id.Index, "segments", deleted)
		t.Changed(id)
	}
	return storeErr
}

// notYet returns the segments that a view has in an earlier state than the given one.
func notYet(state tiered.State, view catalog.View, segments []tiered.Segment) []tiered.Segment {
	return slices.DeleteFunc(slices.Clone(segments), func(s tiered.Segment) bool {
		recorded, found := view.Get(s.First, s.ID)
		return !found || recorded.State >= state
	})
}

// deleteObjects removes the objects of a batch, and returns how many of the first segments are gone. Some stores need a request for each
// object. If such a store fails now and then, a large call might never succeed. So each failed step halves the size of the parts in which
// the next step deletes, and each deleted part earns one retry. A store that is down gets no retries.
func (t *Tasks) deleteObjects(ctx context.Context, id tiered.Partition, segments []tiered.Segment) (deleted int, err error) {
	failed := t.deletions.failureOf(id)
	partSize := max(len(segments)>>failed.pauses.Failures(), 1)
	retries := 0
	for deleted < len(segments) {
		err = t.o.Guard.Allow(ctx) // the work so far may have taken longer than the last answer holds
		if err != nil {
			return deleted, err
		}
		part := segments[deleted:min(deleted+partSize, len(segments))]
		err = t.o.Bucket.Delete(ctx, part...)
		switch {
		case err == nil:
			deleted += len(part)
			retries = min(retries+1, maxRetriesOfPart)
		case retries == 0:
			return deleted, err
		default:
			retries--
		}
	}
	return deleted, nil
}

// maxRetriesOfPart ends a step soon if the store goes down in the middle of it.
const maxRetriesOfPart = 3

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
