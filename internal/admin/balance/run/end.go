package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// detachTimeout limits the cleanup after a run's context is cancelled. It applies separately to
// removing the throttles and to releasing the run's lock on the cluster.
const detachTimeout = 2 * time.Second

// Cancel cancels the replica moves that Execute has started, in this or another process, and
// removes their throttles. If Execute is still running, it returns ErrCancelled. Completed moves
// and the moves of other tools are not affected. The say function receives progress messages, and
// may be nil.
func Cancel(ctx context.Context, client Client, say func(string)) (Result, error) {
	r := newRunner(client, plan.Goal{}, Options{Say: say}, cancelling)
	err := r.cancel(ctx)
	return r.result, err
}

func (r *runner) cancel(ctx context.Context) error {
	found, err := r.marker.read(ctx)
	if err != nil || found.isEmpty() {
		return err
	}
	err = Check(ctx, r.client, &plan.Plan{}, Defaults())
	if err != nil {
		return err
	}
	err = r.claim(ctx, found)
	if err != nil {
		return err
	}
	if len(found.claims) > 0 {
		// The process that runs the rebalancing may still be alive, and may start more moves before
		// it notices the cancellation. So cancel the moves twice: now, and again in r.end after a
		// pause. The dynamic settings that list the moves must stay until the second time.
		err = request.Retry(ctx, r.o.WaitTimeout, func() error { return r.takeBackAll(ctx) })
		if err == nil {
			err = sleep(ctx, r.o.Interval)
		}
		clear(r.marked)
	}
	return r.end(ctx, err)
}

// end finishes a rebalancing run, and returns its final error. It cancels the remaining moves and
// removes the throttles, unless ctx has ended or another run has taken over. The cause argument is
// the error that stopped the run, if any.
func (r *runner) end(ctx context.Context, cause error) error {
	r.queue = nil
	r.awaited = nil
	if ctx.Err() != nil {
		r.detach(ctx)
		return ctx.Err()
	}
	if errors.Is(cause, ErrBusy) {
		r.release(ctx)
		return cause
	}
	timeout := r.o.WaitTimeout
	if request.IsTransient(cause) {
		timeout = 0 // The caller has already retried for the full timeout.
	}
	err := request.Retry(ctx, timeout, func() error {
		err := r.takeBackAll(ctx)
		if err != nil {
			return err
		}
		return r.cleanUp(ctx)
	})
	if err == nil {
		return cause
	}
	r.release(ctx)
	if errors.Is(err, ErrBusy) {
		return cause
	}
	const advice = "moves or throttles may be left; the same command goes on with them, and --cancel removes them"
	return errors.Join(cause, fmt.Errorf("%s: %w", advice, err))
}

// detach ends a run without cancelling its moves. It briefly tries to remove throttles that are no
// longer needed. It then releases the run's lock on the cluster, so that the next run need not
// wait.
func (r *runner) detach(ctx context.Context) {
	r.queue = nil
	r.awaited = nil
	brief, cancel := context.WithTimeout(context.WithoutCancel(ctx), detachTimeout)
	defer cancel()
	f, err := r.settleAll(brief)
	if err == nil && len(r.running) == 0 && r.cleanUp(brief) == nil {
		return
	}
	if err == nil {
		_ = r.unthrottleEnded(brief, f) // On failure the moves stay recorded, so the next run retries.
	}
	r.release(ctx)
}

// release gives up the run's lock on the cluster, even if ctx has ended. If that fails, the next
// run treats this run as crashed.
func (r *runner) release(ctx context.Context) {
	brief, cancel := context.WithTimeout(context.WithoutCancel(ctx), detachTimeout)
	defer cancel()
	_ = r.marker.release(brief)
}

// settleAll brings the runner's list of running replica moves up to date. It adds the moves that
// this or an earlier rebalancing has recorded in the cluster, and removes those that have ended. It
// returns ErrBusy if another rebalancing has taken over.
func (r *runner) settleAll(ctx context.Context) (*facts, error) {
	found, err := r.marker.read(ctx)
	if err != nil {
		return nil, err
	}
	if found.belongToOther(r.marker.claim) {
		return nil, ErrBusy
	}
	r.adopt(found)
	f, err := r.observeRunning(ctx, len(r.running) > 0)
	if err != nil {
		return nil, err
	}
	r.up = f.up
	// Drop the moves that have ended. The run is ending, so ignore which partitions need a leader
	// election, and whether another user has cancelled a move.
	_, _ = r.settle(f, time.Now())
	return f, nil
}

// takeBackAll cancels all running moves, and removes their throttle entries.
func (r *runner) takeBackAll(ctx context.Context) error {
	f, err := r.settleAll(ctx)
	if err != nil {
		return err
	}
	err = r.takeBack(ctx, slices.Clone(r.running))
	if err != nil {
		return err
	}
	return r.unthrottleEnded(ctx, f)
}

// takeBack cancels replica moves, and stops tracking them. A move that cannot be cancelled safely
// is left running.
//
// It first checks that each reassignment is still the one that this run started. A cancel request
// names only the partition, so it would also cancel a reassignment that another tool has started
// since.
func (r *runner) takeBack(ctx context.Context, moves []*move) error {
	if len(moves) == 0 {
		return nil
	}
	f, err := r.client.observe(ctx, moves)
	if err != nil {
		return err
	}
	var changes []change
	stopped := map[*move]bool{}
	for _, m := range moves {
		stopped[m], err = r.stopBetweenDirs(ctx, m, f)
		if err != nil {
			return err
		}
		running, reassigning := f.reassignments[m.TopicPartition]
		switch {
		case !reassigning || !sameBrokers(running.to, m.to):
		case m.canBeTakenBack(f):
			changes = append(changes, change{TopicPartition: m.TopicPartition})
		default:
			r.abandon(m, "its old replicas are not all in sync")
		}
	}
	refused, err := r.client.reassign(ctx, changes, true)
	if err != nil {
		for _, m := range moves {
			// The cancel request may have taken effect despite the error. If the next poll finds
			// the reassignment gone, it must not conclude that another user has cancelled it.
			m.confirmed = false
		}
		return err
	}
	var failure error
	var oldOrders []change
	for _, m := range moves {
		err, asked := refused[m.TopicPartition]
		switch {
		case !asked:
		case err == nil:
			stopped[m] = true
			r.planner.moved[m.TopicPartition] = m.from
			oldOrders = append(oldOrders, change{m.TopicPartition, m.from})
		case errors.Is(err, kerr.InvalidReplicaAssignment):
			r.abandon(m, "only its new replicas have all records")
		case !errors.Is(err, kerr.NoReassignmentInProgress) && !errors.Is(err, kerr.UnknownTopicOrPartition):
			failure = fmt.Errorf("cannot take back the move of %s: %w", m.TopicPartition, err)
			m.confirmed = false
			continue
		}
		if stopped[m] {
			r.result.Cancelled++
		}
		r.retire(m)
	}
	// Restore the original replica order, because cancelling a reassignment can reorder the
	// replicas and so change the preferred leader. Ignore an error: the next plan rebalances the
	// leaders.
	_, _ = r.client.reassign(ctx, oldOrders, false)
	return failure
}

// stopBetweenDirs cancels a move's copies between the directories of a broker, and reports whether
// it cancelled any. A broker drops such a copy when it is told to move the replica to its current
// directory.
func (r *runner) stopBetweenDirs(ctx context.Context, m *move, f *facts) (stopped bool, err error) {
	for _, broker := range m.betweenDirs {
		if !f.hasFuture(broker, m.TopicPartition) {
			continue
		}
		d := f.disks[broker]
		present := d.dirs[d.logs[m.TopicPartition].dir].Path
		err := r.client.chooseDir(ctx, m.TopicPartition, plan.Place{Broker: broker, Dir: present})
		switch {
		case err == nil:
			stopped = true
		case request.IsTransient(err) || isDenied(err):
			return false, err
		default:
			r.abandon(m, fmt.Sprintf("its directory %s on broker %d is cordoned", present, broker))
		}
	}
	return stopped, nil
}

func (r *runner) abandon(m *move, reason string) {
	r.planner.abandoned[m.TopicPartition] = reason
	r.note("The move of %s cannot be taken back, because %s. It goes on by itself, without a throttle.", m.TopicPartition, reason)
}

// cleanUp removes the throttle rates and the stored state of a run that has no move left, and
// unlocks the cluster.
func (r *runner) cleanUp(ctx context.Context) error {
	if r.marker.off {
		return nil
	}
	err := r.marker.write(ctx)
	if err != nil {
		return err
	}
	f, err := r.settleAll(ctx)
	if err != nil {
		return err
	}
	if len(r.running) > 0 {
		return request.Transient(errors.New("another run has started a move"))
	}
	err = r.unthrottleEnded(ctx, f)
	if err != nil {
		return err
	}
	err = r.unthrottleAgain(ctx)
	if err != nil {
		return err
	}
	found, err := r.marker.read(ctx)
	if err != nil {
		return err
	}
	down, err := r.limiter.restoreRates(ctx, found.rates, r.up)
	if err != nil {
		return err
	}
	edits, err := r.forgetUnregistered(ctx, found.rates, down)
	if err != nil {
		return err
	}
	// Delete the dynamic settings that record the moves. This must come after the throttles are
	// removed, because after a crash the next run needs these settings to find the throttles.
	edits = append(edits, deleteMarks(sortedKeys(r.marked))...)
	err = r.marker.release(ctx, edits...)
	if err == nil {
		r.marker.awaitRelease(ctx, sortedKeys(r.up))
	}
	return err
}

// forgetUnregistered returns the config edits that delete the throttle marks of unregistered
// brokers. A mark is a dynamic setting that saves a broker's original rate during a rebalancing.
// Brokers that are merely down keep their marks, so that the next run can restore their rates.
func (r *runner) forgetUnregistered(ctx context.Context, marked []rateMark, down []int32) ([]request.ConfigEdit, error) {
	if len(down) == 0 {
		return nil, nil
	}
	cluster, err := r.client.describeCluster(ctx, AnyBroker)
	if err != nil {
		return nil, err
	}
	var edits []request.ConfigEdit
	for _, mark := range marked {
		registered := slices.ContainsFunc(cluster.Brokers, func(b kmsg.DescribeClusterResponseBroker) bool {
			return b.NodeID == mark.broker
		})
		switch {
		case !slices.Contains(down, mark.broker):
		case registered || cluster.Version < 2:
			r.note("Broker %d is down, so its throttled rates cannot be set back. When it is up, the next run or --cancel does that.",
				mark.broker)
		default:
			edits = append(edits, request.DeleteConfig(mark.name()))
		}
	}
	return edits, nil
}
