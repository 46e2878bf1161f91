package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
)

// marksAhead is the number of queued replica moves that are recorded in advance. Each move must be
// recorded in a cluster-wide setting before it starts. Every write of that setting makes all
// brokers reload their configuration, so moves are recorded in batches.
const marksAhead = 100

// start begins the next moves. It records them in the cluster-wide settings, then sets the
// throttle, and then sends the reassignments. So after a crash at any point no move runs
// unthrottled, and the next run finds a record of every throttle and move.
func (r *runner) start(ctx context.Context) error {
	next, rest := pick(r.queue, r.running, r.o.Parallel, r.up)
	if len(next) == 0 || !r.isAllowed() {
		return nil
	}
	err := r.mark(ctx, next, rest)
	if err != nil {
		return err
	}
	err = r.limiter.limitRates(ctx, next, r.up)
	if err != nil {
		return err
	}
	f, err := r.client.observe(ctx, next)
	if err != nil {
		return err
	}
	f.settings, err = r.client.compareFor(ctx, next, f)
	if err != nil {
		return err
	}
	r.queue = rest
	next = r.admit(next, f)

	// Track the moves before sending any request. A request that fails may still take effect, so
	// the next poll must check them.
	r.running = append(r.running, next...)
	err = r.limiter.addEntries(ctx, next)
	if err != nil {
		return err
	}
	next, err = r.chooseDirs(ctx, next)
	if err != nil {
		return err
	}
	return r.reassign(ctx, next)
}

// isAllowed asks the Options.Allow callback whether more replica moves may start. If not, it
// discards the queued moves, so that the run only finishes those in progress.
func (r *runner) isAllowed() bool {
	if r.o.Allow == nil {
		return true
	}
	now := &plan.Cluster{Brokers: slices.Clone(r.planner.cluster.Brokers), Topics: r.planner.cluster.Topics}
	for i := range now.Brokers {
		now.Brokers[i].Down = !r.up[now.Brokers[i].ID]
	}
	r.stop = r.o.Allow(now)
	if r.stop != nil {
		r.queue = nil
		r.awaited = nil
	}
	return r.stop == nil
}

// mark saves replica moves in cluster-wide dynamic settings, so that another run can resume or
// cancel them. It saves the moves that are about to start, and up to marksAhead queued ones, except
// those that copy no data. It also deletes the entries of finished moves.
func (r *runner) mark(ctx context.Context, next, later []*move) error {
	needsMark := func(m *move) bool { return !m.marked && len(m.receivers()) > 0 }
	if r.marker.off || !slices.ContainsFunc(next, needsMark) {
		return nil
	}
	var fresh []*move
	for _, m := range slices.Concat(next, later[:min(len(later), marksAhead)]) {
		if needsMark(m) {
			fresh = append(fresh, m)
		}
	}
	lists, err := r.client.topicSettings(ctx, topicsOf(fresh), leaderList, followerList)
	if err != nil {
		return err
	}
	earlier := slices.Collect(maps.Values(r.marked))
	added := map[string]*move{}
	for _, m := range fresh {
		m.chooseEntries(lists[m.Topic], earlier)
		added[m.markName()] = m
	}
	obsolete := r.obsoleteMarks(slices.Concat(next, later, r.running, r.ended))
	obsolete = slices.DeleteFunc(obsolete, func(name string) bool { return added[name] != nil })

	var edits []request.ConfigEdit
	for _, name := range sortedKeys(added) {
		edits = append(edits, setMark(name))
		r.marked[name] = added[name]
	}
	edits = append(edits, deleteMarks(obsolete)...)
	err = r.marker.write(ctx, edits...)
	if err != nil {
		return err
	}
	for _, m := range fresh {
		m.marked = true
	}
	for _, name := range obsolete {
		delete(r.marked, name)
	}
	return nil
}

// obsoleteMarks returns the names of the dynamic settings that record replica moves (see
// runner.mark), except those of the given moves.
func (r *runner) obsoleteMarks(needed []*move) []string {
	isNeeded := map[*move]bool{}
	for _, m := range needed {
		if m.marked {
			isNeeded[m] = true
		}
	}
	return slices.DeleteFunc(sortedKeys(r.marked), func(name string) bool { return isNeeded[r.marked[name]] })
}

// admit returns the moves that are still safe to start. The other moves are left to the next plan.
func (r *runner) admit(moves []*move, f *facts) []*move {
	var admitted []*move
	for _, m := range moves {
		if f.settings.harm(m.Topic, m.source(f), m.gainers()...) != "" {
			// A broker setting makes this replica move unsafe, so skip the move and ask for a new
			// plan. If the setting is still wrong, the planner reports it. Otherwise the planner
			// can schedule the move again.
			r.planner.disturbed = true
			continue
		}
		reason := cmp.Or(m.objection(f), f.settings.objection(m.Topic, m.source(f), m.gainers()...))
		if slices.ContainsFunc(r.running, func(other *move) bool { return other.TopicPartition == m.TopicPartition }) {
			reason = "an earlier run is still moving it"
		}
		if reason != "" {
			r.planner.fail(m, time.Now(), reason)
			continue
		}
		m.inSyncBefore = len(f.partitions[m.TopicPartition].isr)
		if len(m.receivers()) > 0 {
			m.total, _ = m.measure(f)
		}
		admitted = append(admitted, m)
	}
	return admitted
}

// chooseDirs tells the brokers which directories to use, and returns the moves for which they have
// agreed. It comes before the reassignment, so that a new replica is not created in one directory
// and then copied to another.
func (r *runner) chooseDirs(ctx context.Context, moves []*move) ([]*move, error) {
	var agreed []*move
	for _, m := range moves {
		var err error
		for _, place := range m.places {
			err = r.client.chooseDir(ctx, m.TopicPartition, place)
			if err != nil {
				err = fmt.Errorf("broker %d does not take it into %s: %w", place.Broker, place.Dir, err)
				break
			}
		}
		switch {
		case isDenied(err) || ctx.Err() != nil:
			return nil, errors.Join(err, ctx.Err())
		case err != nil:
			r.giveUp(m, time.Now(), err.Error())
		default:
			agreed = append(agreed, m)
		}
	}
	return agreed, nil
}

// reassign sends the reassignments to the controller. Unless a move is meant to change the
// replication factor, the request forbids changing it. So if another user has changed a partition's
// factor since the last poll, the move fails instead of undoing that change.
func (r *runner) reassign(ctx context.Context, moves []*move) error {
	for _, anyFactor := range []bool{false, true} {
		var group []*move
		var changes []change
		for _, m := range moves {
			if anyFactor != (len(m.from) != len(m.to)) {
				continue
			}
			group = append(group, m)
			if !slices.Equal(m.from, m.to) {
				changes = append(changes, change{m.TopicPartition, m.to})
			}
		}
		refused, err := r.client.reassign(ctx, changes, anyFactor)
		if err != nil {
			return err
		}
		var failure error
		for _, m := range group {
			err := refused[m.TopicPartition]
			switch {
			case err == nil:
				m.confirmed = true
			case errors.Is(err, kerr.PolicyViolation): // This concerns one topic, so other moves continue.
				r.unfinished = &plan.Refusal{Reason: fmt.Sprintf("The controller refuses to move %s: %v", m.TopicPartition, err)}
				r.retire(m)
			case isOutdated(err):
				r.giveUp(m, time.Now(), "the controller refuses: "+err.Error())
			default:
				failure = fmt.Errorf("cannot reassign %s: %w", m.TopicPartition, err)
			}
		}
		if failure != nil {
			return failure
		}
	}
	return nil
}

// isOutdated reports whether the controller has refused a reassignment because the topic or the
// brokers have changed since the plan was made.
func isOutdated(err error) bool {
	return errors.Is(err, kerr.UnknownTopicOrPartition) ||
		errors.Is(err, kerr.InvalidReplicaAssignment) ||
		errors.Is(err, kerr.InvalidReplicationFactor)
}

// giveUp records a move as failed and stops tracking it. The next plan may retry the move.
func (r *runner) giveUp(m *move, since time.Time, reason string) {
	r.planner.fail(m, since, reason)
	r.retire(m)
}

// retire removes a move from r.running. It also schedules the removal of the move's entries from
// the topic's lists of throttled replicas.
func (r *runner) retire(m *move) {
	r.running = slices.DeleteFunc(r.running, func(other *move) bool { return other == m })
	if len(m.leaderEntries)+len(m.followerEntries) > 0 {
		r.ended = append(r.ended, m)
	}
}
