package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// moveReplicas empties all leaving brokers in one plan, so that no replica moves from one leaving
// broker to another. It returns an error only if the migration must end. Other failures are retried
// at the next poll.
func (g *guide) moveReplicas(ctx context.Context, s step, c *cluster) error {
	goal := plan.Goal{Successors: map[int32]int32{}, FewerRacks: true}
	for _, r := range g.replace {
		m := c.node(r.old)
		if !m.serves && c.onlyOn(m.ID) > 0 {
			if m.ID == s.Node {
				// The broker is down and has the only in-sync replica of a partition, so wait for
				// it to restart.
				return nil
			}
			continue
		}
		if m.Registered || c.replicasOn(m.ID) > 0 {
			goal.Empty = append(goal.Empty, r.old)
			goal.Successors[r.old] = r.new
		}
	}
	g.say("Waiting for " + g.awaits(s, c) + ".")
	err := g.execute(ctx, goal, c)
	_, refused := errors.AsType[*plan.Refusal](err)
	_, denied := errors.AsType[*run.Denied](err)
	switch {
	case ctx.Err() != nil:
		return errStopped
	case refused || denied || client.IsFatal(err):
		return fmt.Errorf("the cluster refuses this step: %w", err)
	case errors.Is(err, run.ErrCancelled):
		return fmt.Errorf("%w; the same command goes on", err)
	case err != nil:
		g.say("The moves have been interrupted, and begin again: " + tool.Cell(err.Error()))
	}
	return nil
}

// finishMoves cleans up after an earlier run of the command that was interrupted during its last
// reassignments. It does so by executing a plan without new moves.
func (g *guide) finishMoves(ctx context.Context) {
	err := g.execute(ctx, plan.Goal{}, &cluster{})
	if err != nil && ctx.Err() == nil {
		g.say("Cannot clean up after earlier moves: " + tool.Cell(err.Error()))
	}
	g.moved = true
}

// execute moves replicas until goal is reached. It opens its own Kafka client, because the shared
// clients are closed each time the tool polls the cluster's state.
func (g *guide) execute(ctx context.Context, goal plan.Goal, c *cluster) error {
	kafka, err := client.New(g.io, strings.Join(g.nodes.brokers, ","), client.LimitEachWait(g.nodes.brokerProps))
	if err != nil {
		return err
	}
	defer kafka.Close()
	_, stop := client.WithGrace(ctx, kafka)
	defer stop()
	brokers := connect.Through(kafka)
	say := func(sentence string) { g.say(tool.Cell(sentence)) }
	if g.hasMovesToTurnBack(c) {
		_, err = run.Cancel(ctx, brokers, say)
		if err == nil {
			err = cancelMoves(ctx, brokers(run.AnyBroker), g.stuckMoves(c))
		}
		if err != nil {
			return err
		}
	}
	progress := func(p run.Progress) { g.sayProgress(p, goal.Empty) }
	_, err = run.Execute(ctx, brokers, goal, run.Options{Parallel: g.parallel, Interval: g.interval, Say: say, Progress: progress})
	g.moved = err == nil
	return err
}

// hasMovesToTurnBack reports whether a reassignment is adding a replica to a broker that is being
// replaced. That happens when an interrupted migration is reversed.
func (g goal) hasMovesToTurnBack(c *cluster) bool {
	return slices.ContainsFunc(c.partitions, func(p partition) bool { return slices.ContainsFunc(p.adding, g.leaves) })
}

// stuckMoves returns the reassignments that must be cancelled because their target broker is down
// and is being replaced. It omits a reassignment whose new replica is in sync while an old replica
// is not, because cancelling would drop the better replica.
//
// Calling run.Cancel is not enough, because it cancels only the reassignments that gregor has
// recorded as its own. Earlier releases have recorded nothing, and nothing is recorded for a user
// who lacks the permission to write that record.
func (g goal) stuckMoves(c *cluster) (stuck []ident.TopicPartition) {
	isLost := func(id int32) bool { return g.leaves(id) && !c.node(id).serves }
	for _, p := range c.partitions {
		isNew := func(id int32) bool { return slices.Contains(p.adding, id) }
		isOldAndBehind := func(id int32) bool { return !isNew(id) && !slices.Contains(p.isr, id) }
		harms := slices.ContainsFunc(p.isr, isNew) && slices.ContainsFunc(p.replicas, isOldAndBehind)
		if slices.ContainsFunc(p.adding, isLost) && !harms {
			stuck = append(stuck, p.TopicPartition)
		}
	}
	return stuck
}

// cancelMoves cancels the reassignments of partitions. It ignores per-partition errors, because a
// reassignment may just have completed. If one is still running, the caller's next run.Execute
// reports that.
func cancelMoves(ctx context.Context, broker kmsg.Requestor, partitions []ident.TopicPartition) error {
	if len(partitions) == 0 {
		return nil
	}
	const timeoutMs = 60_000
	replicas := map[ident.TopicPartition][]int32{}
	for _, p := range partitions {
		replicas[p] = nil
	}
	_, err := request.Reassign(ctx, broker, request.NewReassign(replicas, timeoutMs), tool.Answer)
	return err
}

func (g *guide) sayProgress(p run.Progress, leaving []int32) {
	whose := ""
	if len(leaving) == 1 {
		whose = fmt.Sprintf(" of broker %d", leaving[0])
	}
	switch {
	case p.Waiting != "":
		g.say("Waiting for " + tool.Cell(p.Waiting) + ".")
	case p.MovesDone > 0 && p.MovesDone < p.Moves:
		g.say(fmt.Sprintf("Waiting for the replicas%s to move: %d left.", whose, p.Moves-p.MovesDone))
	}
}
