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

// unclearPatience is how long a run waits for a broker to show the end of a move, before it makes sure that the broker is current.
const unclearPatience = time.Second

// adopt takes the marked moves of other runs for running. The next look shows whether they are.
func (r *runner) adopt(found *marks) {
	for _, m := range found.moves {
		name := m.markName()
		if r.marked[name] != nil {
			continue
		}
		r.marked[name] = m
		if len(m.from) > 0 && len(m.to) > 0 { // else somebody has edited the mark, which is only removed
			r.running = append(r.running, m)
		}
	}
}

// follow looks at the running moves, and deals with what has happened to them.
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
		elected, _ := r.client.elect(ctx, elections) // conclude repeats those that fail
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
		return !m.confirmed && m.adopted || !m.unclearSince.IsZero() && time.Since(m.unclearSince) >= unclearPatience
	})
}

// observeRunning looks at the running and the awaited moves. With current it reads the reassignments, waits until the broker has
// caught up with the controller, and only then reads the metadata. That costs a write.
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

// followBrokers drops the rest of the plan if it was made for other brokers. One that goes down gets time to come back: a plan
// without it would have to be undone.
func (r *runner) followBrokers(f *facts, now time.Time) {
	r.up = f.up
	outdated := false
	for id := range f.up {
		planned := findBroker(r.planner.cluster, id)
		outdated = outdated || planned == nil || planned.Down
		delete(r.downSince, id)
	}
	for _, b := range r.planner.cluster.Brokers {
		if b.Down || f.up[b.ID] {
			continue
		}
		if r.downSince[b.ID].IsZero() {
			r.downSince[b.ID] = now
			r.say("Broker %d is down. The moves to it wait for up to %v.", b.ID, r.o.Patience)
		}
		outdated = outdated || now.Sub(r.downSince[b.ID]) >= r.o.Patience
		if len(r.running) == 0 {
			r.waiting = fmt.Sprintf("broker %d, which is down", b.ID)
		}
	}
	if outdated && len(r.queue) > 0 {
		r.queue = nil
		r.planner.disturbed = true
	}
}

// settle retires the moves that are over. It returns the partitions that can get their preferred leader now, and an error if
// somebody has taken a move back.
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

// count adds a complete move to the result, unless an earlier run has seen it to its end.
func (r *runner) count(m *move, now time.Time) {
	r.planner.moved[m.TopicPartition] = m.to
	if m.adopted && !m.confirmed {
		return
	}
	r.pace.finish(&m.amount, now)
	r.result.Moves++
	r.result.Copies += len(m.receivers())
	r.result.Bytes += m.total
}

// followAwaited forgets the moves of others that have ended.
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

// followCopies measures the moves under way, and takes back those that wait for too long.
func (r *runner) followCopies(ctx context.Context, f *facts, now time.Time) error {
	var copying, overdue []*move
	for _, m := range r.running {
		if !m.unclearSince.IsZero() {
			continue
		}
		obstacle := m.obstacle(f)
		if obstacle == "" {
			if !m.hinderedSince.IsZero() {
				m.hinderedSince = time.Time{}
				m.measured = false
			}
			total, copied := m.measure(f)
			if m.adopted && !m.measured {
				m.copied = copied // an earlier run has copied that
			}
			r.pace.update(&m.amount, total, copied, now)
			copying = append(copying, m)
			continue
		}
		m.hinderedSince = cmp.Or(m.hinderedSince, now)
		r.waiting = fmt.Sprintf("%s: %s", m.TopicPartition, obstacle)
		if now.Sub(m.hinderedSince) >= r.o.Patience {
			overdue = append(overdue, m)
		}
	}
	r.pace.record(now)
	for _, m := range overdue {
		r.say("The move of %s has waited for %v, because %s. It is given up.", m.TopicPartition, r.o.Patience, m.obstacle(f))
		r.planner.fail(m, m.hinderedSince, m.obstacle(f))
	}
	err := r.takeBack(ctx, overdue)
	if err != nil {
		return err
	}
	r.giveWay(now)
	return r.followStall(ctx, copying, f, now)
}

// followStall acts when no copy comes nearer to its end.
func (r *runner) followStall(ctx context.Context, copying []*move, f *facts, now time.Time) error {
	stage := r.pace.escalate(copying, now, r.o.StallPatience)
	if r.pace.stage == flowing {
		return nil
	}
	limit := r.limiter.lowest()
	throttled := r.pace.isLimitedBy(limit)
	copied, written := r.pace.rates()
	diagnosis := fmt.Sprintf("producers write %s to %s, and %s are copied", perSecond(written), someOf(partitionsOf(copying)), perSecond(copied))
	advice := ""
	switch {
	case throttled && limit < r.limiter.throttle:
		diagnosis += fmt.Sprintf("; the brokers' own throttle of %s is too low", perSecond(limit))
		advice = "Raise or delete their throttled rates with kafka-configs."
	case throttled:
		diagnosis += fmt.Sprintf("; the throttle of %s is too low", perSecond(limit))
		advice = fmt.Sprintf("Run the command again with a higher throttle, such as --throttle %d.", r.pace.sufficientThrottle(limit))
	case stage == noticed || stage == hopeless:
		advice = r.stallCause(ctx, copying, f)
	}
	if throttled && stage == hopeless {
		advice = strings.TrimSpace(r.client.reportedCause(ctx, copying, f) + " " + advice) // the throttle may only seem to be the cause
	}
	r.waiting = "the copies to catch up: " + diagnosis

	switch {
	case stage == noticed && throttled && r.o.RaiseThrottle && limit == r.limiter.throttle:
		r.limiter.raise(r.pace.sufficientThrottle(limit))
		r.pace.startOver(copying, now)
		r.say("The moves make no progress: %s. It is raised to %s.", diagnosis, perSecond(r.limiter.throttle))
	case stage == noticed:
		r.say("The moves make no progress: %s. Unless that changes, they are taken back after %v. %s", diagnosis, r.o.StallPatience, advice)
	case stage == halfTime && throttled && len(copying) > 1:
		return r.keepOnlyNearest(ctx, copying)
	case stage == hopeless:
		return r.giveUpStalled(ctx, copying, fmt.Errorf("%w: %s. %s", ErrStalled, diagnosis, advice))
	}
	return nil
}

// keepOnlyNearest goes on with one move at a time. A throttle that is too low for several partitions may do for each alone.
func (r *runner) keepOnlyNearest(ctx context.Context, copying []*move) error {
	slices.SortStableFunc(copying, func(a, b *move) int { return cmp.Compare(a.remaining(), b.remaining()) })
	r.say("From now on one partition moves at a time, so that it has the whole throttle.")
	r.o.Parallel = 1
	r.planner.disturbed = true // the next plan has the moves that are taken back
	return r.takeBack(ctx, copying[1:])
}

// unthrottleEnded removes the throttle entries of the moves that are over. A new replica that stayed throttled could fall out of sync.
func (r *runner) unthrottleEnded(ctx context.Context, f *facts) error {
	err := r.limiter.removeEntries(ctx, r.ended, r.running, f.reassignments)
	if err != nil {
		return err
	}
	r.unthrottled = append(r.unthrottled, atRest(r.ended, f.reassignments)...)
	r.ended = nil
	return nil
}

// unthrottleAgain looks once more at the entries of all moves of this run. A request that a stalled broker has passed on late may have
// added them again, or a broker that was behind may not have shown them.
func (r *runner) unthrottleAgain(ctx context.Context) error {
	if len(r.unthrottled) == 0 {
		return nil
	}
	reassignments, err := r.client.reassignments(ctx)
	if err != nil {
		return err
	}
	return r.limiter.removeEntries(ctx, atRest(r.unthrottled, reassignments), nil, nil)
}

// atRest leaves out the moves whose partitions are being reassigned. Somebody else may need the same entries for that.
func atRest(moves []*move, reassignments map[ident.TopicPartition]reassignment) []*move {
	return slices.DeleteFunc(slices.Clone(moves), func(m *move) bool {
		_, reassigning := reassignments[m.TopicPartition]
		return reassigning
	})
}
