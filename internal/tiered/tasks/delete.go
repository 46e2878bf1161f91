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

// deleteStep deletes one batch of a partition's remote segments. This broker need not have a
// replica of the partition.
func (t *Tasks) deleteStep(ctx context.Context, id tiered.Partition) (more bool, err error) {
	more, err = t.deleteNext(ctx, id)
	t.logFailedDeletion(ctx, t.deletions, id, err)
	return more, err
}

func (t *Tasks) logFailedDeletion(ctx context.Context, jobs *pool[tiered.Partition], id tiered.Partition, err error) {
	if err != nil && ctx.Err() == nil && !isTransient(jobs, id, err) && t.mayLog("failed deletions", id) {
		t.o.Log.Warn("cannot delete segments from the remote store; the deletion is retried",
			"topic", id.Topic, "partition", id.Index, "error", err)
	}
}

func (t *Tasks) deleteNext(ctx context.Context, id tiered.Partition) (more bool, err error) {
	// List the abandoned uploads before taking the view of __remote_log_metadata, so that the view
	// includes them.
	abandoned := t.abandoned.of(id)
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
	var probeErr error
	if !isDeleted {
		due, probeErr = t.withoutLastCopies(ctx, view, due)
	}
	if err := t.deleteSegments(ctx, id, view, due); err != nil {
		return false, err
	}
	t.abandoned.remove(id, slices.DeleteFunc(abandoned, func(s tiered.Segment) bool { return !containsSegment(due, s) }))
	return len(due) >= deletionBatch, cmp.Or(planErr, probeErr)
}

// unneededSegments returns the segments that must be deleted, if this broker leads their partition.
func (t *Tasks) unneededSegments(ctx context.Context, id tiered.Partition, view catalog.View) ([]tiered.Segment, error) {
	p := t.partition(id)
	if p == nil {
		return nil, nil
	}
	if _, plan := t.unconfirmedPlan(p, view); len(plan.segments) == 0 {
		return nil, nil
	}
	// Check first that the remote store is usable. To confirm that this broker's metadata is
	// current, confirmedPlan may make the controller write a record. During an outage of the store,
	// every retry would waste such a write.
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

// expireStep applies retention by raising the log start offset, if this broker is the leader. It
// has its own worker pool, so that a slow remote store does not delay it.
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
	if f, plan := t.unconfirmedPlan(p, view); plan.start <= f.lineage.Start {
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

// unconfirmedPlan plans deletions with this broker's possibly stale metadata. It returns zero
// values if the replica has no log.
func (t *Tasks) unconfirmedPlan(p *partition, view catalog.View) (facts, deletionPlan) {
	f, l := t.readFacts(p.currentReplica(), view)
	if l == nil {
		return facts{}, deletionPlan{}
	}
	return f, planDeletion(f)
}

// confirmedPlan waits for current cluster metadata, and then plans which of the remote segments in
// view to delete. On an error it returns an empty plan.
//
// The wait ensures that the metadata is newer than view. Without it, a broker that is cut off from
// the controllers could still believe that it leads, and apply outdated settings such as a short
// retention or disabled tiering. It would then delete segments that the real leader has uploaded.
func (t *Tasks) confirmedPlan(ctx context.Context, p *partition, view catalog.View) (facts, deletionPlan, error) {
	if err := t.awaitMetadata(ctx); err != nil {
		return facts{}, deletionPlan{}, err
	}
	f, plan := t.unconfirmedPlan(p, view)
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

// allowDeletion returns an error unless this cluster may delete objects from the remote store. An
// error that is not transient is counted in DeleteErrors.
func (t *Tasks) allowDeletion(ctx context.Context, id tiered.Partition) error {
	err := t.o.Guard.Allow(ctx)
	if err != nil && ctx.Err() == nil && !isTransient(t.deletions, id, err) {
		t.counters.add(id.Topic, Counters{DeleteErrors: 1})
	}
	return err
}

// deleteSegments deletes segments from the remote store. It writes DeleteStarted to
// __remote_log_metadata, deletes the objects, and then writes DeleteFinished. If the given view of
// that topic does not list a segment, only the objects are deleted.
func (t *Tasks) deleteSegments(ctx context.Context, id tiered.Partition, view catalog.View, segments []tiered.Segment) error {
	if len(segments) == 0 {
		return nil
	}
	if err := t.allowDeletion(ctx, id); err != nil {
		return err
	}
	// Commit DeleteStarted to __remote_log_metadata before removing any object. Otherwise, after a
	// crash, readers and replicas would rely on a segment that is listed as uploaded, but whose
	// objects are gone.
	if err := t.record(ctx, tiered.DeleteStarted, notYet(tiered.DeleteStarted, view, segments)...); err != nil {
		return err
	}
	copies := slices.DeleteFunc(slices.Clone(segments), isNotice)
	t.counters.add(id.Topic, Counters{DeleteRequests: int64(len(copies))})
	deleted, storeErr := t.deleteObjects(ctx, id, copies)
	if storeErr != nil {
		// Record only the successful deletions as finished. The others are retried later.
		segments = copies[:deleted]
		if ctx.Err() == nil {
			t.counters.add(id.Topic, Counters{DeleteErrors: int64(len(copies) - deleted)})
		}
	}
	// Write DeleteFinished only after the objects are gone, because this record makes all brokers
	// forget the segment. Until it is written, any broker can repeat an interrupted deletion.
	if err := t.record(ctx, tiered.DeleteFinished, notYet(tiered.DeleteFinished, view, segments)...); err != nil {
		return cmp.Or(storeErr, err)
	}
	if deleted > 0 {
		t.o.Log.Info("deleted segments from the remote store", "topic", id.Topic, "partition", id.Index, "segments", deleted)
		t.Changed(id)
	}
	return storeErr
}

// notYet returns the segments that have not yet reached the given state in view, a snapshot of
// __remote_log_metadata. It omits segments that the snapshot does not list.
func notYet(state tiered.State, view catalog.View, segments []tiered.Segment) []tiered.Segment {
	return slices.DeleteFunc(slices.Clone(segments), func(s tiered.Segment) bool {
		recorded, found := view.Get(s.First, s.ID)
		return !found || recorded.State >= state
	})
}

// deleteObjects deletes segments from the remote store in order, in batches, and returns how many
// it has deleted.
//
// Some stores need one request per object. If such a store is unreliable, a large batch might never
// succeed. So the batch size is halved for each consecutive failure to delete this partition's
// segments.
//
// Each successful batch allows one retry of a later batch. If the first batch fails, the store may
// be down, and deleteObjects returns at once.
func (t *Tasks) deleteObjects(ctx context.Context, id tiered.Partition, segments []tiered.Segment) (deleted int, err error) {
	failed := t.deletions.failureOf(id)
	partSize := max(len(segments)>>failed.pauses.Failures(), 1)
	retries := 0
	for deleted < len(segments) {
		// Check before each batch that this cluster still owns the remote store, because deleting
		// can take long.
		err = t.o.Guard.Allow(ctx)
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

// maxRetriesOfPart limits consecutive retries, so that deleteObjects returns soon if the remote
// store goes down.
const maxRetriesOfPart = 3

// withAbandoned appends the segments of abandoned uploads to a batch of deletions, without
// duplicates.
func withAbandoned(batch, abandoned []tiered.Segment) []tiered.Segment {
	for _, s := range abandoned {
		if !containsSegment(batch, s) {
			batch = append(batch, s)
		}
	}
	return batch
}

// abandon schedules the deletion of a segment whose upload by this process can never finish,
// because the CopyFinished record was never sent or was ignored. Other brokers cannot know that the
// upload has failed. So this process deletes the segment even if it is no longer the leader.
func (t *Tasks) abandon(s tiered.Segment) {
	t.abandoned.add(s)
	t.deletions.add(s.Partition)
}

// maxAbandoned limits how many failed uploads this process remembers per partition, in order to
// delete their objects. Beyond the limit, the leader deletes the objects once the same records have
// been uploaded successfully.
const maxAbandoned = 30

// abandonedCopies tracks the uploads that this process has given up. Each stays listed until its
// objects are deleted from the remote store.
type abandonedCopies struct {
	mu     sync.Mutex // no other lock is acquired while mu is held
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
