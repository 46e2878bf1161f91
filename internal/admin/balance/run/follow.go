package run

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/protocol/ident"
)

// staleMetadataTimeout is how long gregor balance waits for a change to appear in a broker's
// metadata. After that time it sends a metadata write through the broker, which forces the broker
// to catch up.
const staleMetadataTimeout = time.Second

// adopt starts to track the replica moves that other runs of gregor balance have recorded in the
// cluster. The next poll shows whether those moves are really in progress.
func (r *runner) adopt(found *marks) {
	for _, m := range found.moves {
		name := m.markName()
		if r.marked[name] != nil {
			continue
		}
		r.marked[name] = m
		// The move was read from a dynamic setting. If it lacks source or target replicas, somebody
		// has edited that setting, so ignore the move. The setting is deleted later.
		if len(m.from) > 0 && len(m.to) > 0 {
			r.running = append(r.running, m)
		}
	}
}

// follow polls the running moves. It retires finished moves, cancels harmful or stalled moves, and
// maintains the throttle.
func (r *runner) follow(ctx context.Context) error {
	f, err := r.observeRunning(ctx, r.needsCurrentFacts())
	if err != nil {
		return err
	}
	f.settings, err = r.client.compareFor(ctx, r.running, f)
	if err != nil {
		return err
	}
	now := time.Now()
	r.followBrokers(f, now)
	elections, cancelled := r.settle(f, now)
	if cancelled != nil {
		return cancelled
	}
	if len(elections) > 0 && r.stop == nil && r.isAllowed() {
		// Ignore the error. Failed elections are retried at the end of the run, in r.conclude.
		elected, _ := r.client.elect(ctx, elections)
		r.result.Elections += elected
	}
	r.followAwaited(f)
	err = r.takeBackHarmful(ctx, f)
	if err != nil {
		return err
	}
	err = r.followCopies(ctx, f, now)
	if err != nil {
		return err
	}
	err = r.unthrottleEnded(ctx, f)
	if err != nil {
		return err
	}
	return r.limiter.maintain(ctx, r.running, r.up)
}

func (r *runner) needsCurrentFacts() bool {
	return slices.ContainsFunc(r.running, func(m *move) bool {
		return !m.confirmed && m.adopted || !m.unclearSince.IsZero() && time.Since(m.unclearSince) >= staleMetadataTimeout
	})
}

// observeRunning polls the state of the replica moves that this run executes or waits for. It reads
// the reassignments from the controller, and the metadata from a broker.
//
// The broker may lag behind the controller. If the boolean argument is true, observeRunning makes
// the broker catch up between the two reads, which costs one metadata write.
func (r *runner) observeRunning(ctx context.Context, current bool) (*facts, error) {
	moves := slices.Concat(r.running, r.awaited)
	if !current {
		return r.client.observe(ctx, moves)
	}
	reassignments, err := r.client.reassignments(ctx)
	if err != nil {
		return nil, err
	}
	err = r.marker.write(ctx)
	if err != nil {
		return nil, err
	}
	f, err := r.client.observeAfter(ctx, reassignments, moves)
	if err != nil {
		return nil, err
	}
	f.current = true
	return f, nil
}

// followBrokers discards the queued replica moves if the set of running brokers has changed since
// the plan was made. A broker counts as gone only after it has been down for Options.WaitTimeout.
// Without that delay, a mere restart would lead to a new plan that leaves the broker out, and those
// moves would have to be undone later.
func (r *runner) followBrokers(f *facts, now time.Time) {
	r.up = f.up
	outdated := false
	for id := range f.up {
		planned := r.planner.cluster.Broker(id)
		outdated = outdated || planned == nil || planned.Down
		delete(r.downSince, id)
	}
	for _, b := range r.planner.cluster.Brokers {
		if b.Down || f.up[b.ID] {
			continue
		}
		if r.downSince[b.ID].IsZero() {
			r.downSince[b.ID] = now
			r.say("Broker %d is down. The moves to it wait for up to %v.", b.ID, r.o.WaitTimeout)
		}
		outdated = outdated || now.Sub(r.downSince[b.ID]) >= r.o.WaitTimeout
		if len(r.running) == 0 {
			r.waiting = fmt.Sprintf("broker %d, which is down", b.ID)
		}
	}
	if outdated && len(r.queue) > 0 {
		r.queue = nil
		r.planner.disturbed = true
	}
}

// settle stops tracking the replica moves that have ended. It returns the partitions that are ready
// for a preferred leader election. It returns an error if another user has cancelled a move.
func (r *runner) settle(f *facts, now time.Time) (elections []ident.TopicPartition, cancelled error) {
	for _, m := range slices.Clone(r.running) {
		result := m.outcome(f)
		if result == unclear {
			m.unclearSince = cmp.Or(m.unclearSince, now)
			continue
		}
		m.unclearSince = time.Time{}
		if result == underWay {
			m.confirmed = true
			continue
		}
		r.retire(m)
		state := f.partitions[m.TopicPartition]
		switch {
		case result == complete:
			r.count(m, now)
			if r.mayElect(m, f) && state.leader != m.to[0] && slices.Contains(state.isr, m.to[0]) {
				elections = append(elections, m.TopicPartition)
			}
		case result == undone:
			cancelled = fmt.Errorf("%w: %s is back on its old brokers", ErrCancelled, m.TopicPartition)
		case m.adopted && !m.confirmed:
		case result == notBegun:
			r.planner.fail(m, now, "the request does not reach the controller")
		case state.replicas == nil || !m.isOfTopic(state):
			r.sayOnce("Topic %s was deleted. Its moves are dropped.", m.Topic)
			r.planner.disturbed = true
		default:
			r.say("The move of %s has not ended as planned: somebody else has moved it, or a directory has failed.", m.TopicPartition)
			r.planner.fail(m, now, "it does not end up on the planned brokers or directories")
		}
	}
	return elections, cancelled
}

// count adds a completed replica move to the totals of this run. It leaves out a move that an
// earlier run of the command started, and that was already complete when this run found it.
func (r *runner) count(m *move, now time.Time) {
	r.planner.moved[m.TopicPartition] = m.to
	if m.adopted && !m.confirmed {
		return
	}
	r.meter.finish(&m.copyProgress, now)
	r.result.Moves++
	r.result.Copies += len(m.receivers())
	r.result.Bytes += m.total
}

// followAwaited updates r.awaited, the reassignments by other tools that this run is waiting for.
// It measures their progress, and drops those that have ended.
func (r *runner) followAwaited(f *facts) {
	r.awaited = slices.DeleteFunc(r.awaited, func(m *move) bool {
		ours := slices.ContainsFunc(r.running, func(own *move) bool { return own.TopicPartition == m.TopicPartition })
		return ours || !f.isMoving(m)
	})
	if len(r.awaited) == 0 {
		return
	}
	for _, m := range r.awaited {
		m.total, m.copied = m.measure(f)
	}
	r.waiting = "the end of somebody else's move of " + someOf(partitionsOf(r.awaited))
	r.sayOnce("Somebody else moves partitions that this run depends on. It waits for those moves to finish, and does not change them.")
}

// followCopies measures the progress of the running moves, and cancels moves that have been blocked
// for too long.
func (r *runner) followCopies(ctx context.Context, f *facts, now time.Time) error {
	var copying, overdue []*move
	for _, m := range r.running {
		if !m.unclearSince.IsZero() {
			continue
		}
		obstacle := m.obstacle(f)
		if obstacle == "" {
			if !m.blockedSince.IsZero() {
				m.blockedSince = time.Time{}
				m.measured = false
			}
			total, copied := m.measure(f)
			if m.adopted && !m.measured {
				m.copied = copied // Exclude an earlier run's bytes from the copy rate.
			}
			r.meter.update(&m.copyProgress, total, copied, now)
			copying = append(copying, m)
			continue
		}
		m.blockedSince = cmp.Or(m.blockedSince, now)
		r.waiting = fmt.Sprintf("%s: %s", m.TopicPartition, obstacle)
		if now.Sub(m.blockedSince) >= r.o.WaitTimeout {
			overdue = append(overdue, m)
		}
	}
	r.meter.record(now)
	for _, m := range overdue {
		r.say("The move of %s has waited for %v, because %s. It is given up.", m.TopicPartition, r.o.WaitTimeout, m.obstacle(f))
		r.planner.fail(m, m.blockedSince, m.obstacle(f))
	}
	err := r.takeBack(ctx, overdue)
	if err != nil {
		return err
	}
	r.flagStuckMoves(now)
	return r.followStall(ctx, copying, f, now)
}

// followStall reacts when no copy makes progress. It first warns or raises the throttle, then
// continues with a single move, and finally gives up.
func (r *runner) followStall(ctx context.Context, copying []*move, f *facts, now time.Time) error {
	stage := r.meter.escalate(copying, now, r.o.StallTimeout)
	if r.meter.stage == flowing {
		return nil
	}
	limit := r.limiter.lowest()
	throttled := r.meter.isLimitedBy(limit)
	copied, written := r.meter.rates()
	diagnosis := fmt.Sprintf("producers write %s to %s, and %s are copied",
		perSecond(written), someOf(partitionsOf(copying)), perSecond(copied))
	advice := ""
	switch {
	case throttled && limit < r.limiter.throttle:
		diagnosis += fmt.Sprintf("; the brokers' own throttle of %s is too low", perSecond(limit))
		advice = "Raise or delete their throttled rates with kafka-configs."
	case throttled:
		diagnosis += fmt.Sprintf("; the throttle of %s is too low", perSecond(limit))
		advice = fmt.Sprintf("Run the command again with a higher throttle, such as --throttle %d.", r.meter.sufficientThrottle(limit))
	case stage == noticed || stage == hopeless:
		advice = r.stallCause(ctx, copying, f)
	}
	if throttled && stage == hopeless {
		// Add any problem that the brokers report, because the throttle may not be the real cause.
		advice = strings.TrimSpace(r.client.reportedCause(ctx, copying, f) + " " + advice)
	}
	r.waiting = "the copies to catch up: " + diagnosis

	switch {
	case stage == noticed && throttled && r.o.RaiseThrottle && limit == r.limiter.throttle:
		r.limiter.raise(r.meter.sufficientThrottle(limit))
		r.meter.startOver(copying, now)
		r.say("The moves make no progress: %s. It is raised to %s.", diagnosis, perSecond(r.limiter.throttle))
	case stage == noticed:
		r.say("The moves make no progress: %s. Unless that changes, they are taken back after %v. %s", diagnosis, r.o.StallTimeout, advice)
	case stage == halfTime && throttled && len(copying) > 1:
		return r.keepOnlyNearest(ctx, copying)
	case stage == hopeless:
		return r.giveUpStalled(ctx, copying, fmt.Errorf("%w: %s. %s", ErrStalled, diagnosis, advice))
	}
	return nil
}

// keepOnlyNearest cancels all copying moves except the move closest to completion, and continues
// with one move at a time. A throttle that is too low for several partitions may suffice for one.
func (r *runner) keepOnlyNearest(ctx context.Context, copying []*move) error {
	slices.SortStableFunc(copying, func(a, b *move) int { return cmp.Compare(a.remaining(), b.remaining()) })
	r.say("From now on one partition moves at a time, so that it has the whole throttle.")
	r.o.Parallel = 1
	r.planner.disturbed = true // The next plan includes the cancelled moves again.
	return r.takeBack(ctx, copying[1:])
}

// unthrottleEnded removes the throttle entries of the moves that are over. A new replica that
// stayed throttled could fall out of sync.
func (r *runner) unthrottleEnded(ctx context.Context, f *facts) error {
	err := r.limiter.removeEntries(ctx, r.ended, r.running, f.reassignments)
	if err != nil {
		return err
	}
	r.unthrottled = append(r.unthrottled, notReassigning(r.ended, f.reassignments)...)
	r.ended = nil
	return nil
}

// unthrottleAgain removes the replicas of all finished moves from the throttled-replicas settings a
// second time. The first removal may have missed entries, because it read the settings from a
// broker with stale metadata. A delayed request may also have added entries back.
func (r *runner) unthrottleAgain(ctx context.Context) error {
	if len(r.unthrottled) == 0 {
		return nil
	}
	reassignments, err := r.client.reassignments(ctx)
	if err != nil {
		return err
	}
	return r.limiter.removeEntries(ctx, notReassigning(r.unthrottled, reassignments), nil, nil)
}

// notReassigning returns the moves whose partitions have no reassignment in progress. Only those
// are safe to unthrottle, because another tool's reassignment may rely on the same entries in the
// throttled-replicas lists.
func notReassigning(moves []*move, reassignments map[ident.TopicPartition]reassignment) []*move {
	return slices.DeleteFunc(slices.Clone(moves), func(m *move) bool {
		_, reassigning := reassignments[m.TopicPartition]
		return reassigning
	})
}
