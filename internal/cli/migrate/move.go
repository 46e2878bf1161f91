package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/balance/connect"
	"gregor/internal/balance/plan"
	"gregor/internal/balance/run"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

// moveReplicas moves the replicas of all brokers that leave, so that no partition goes from one of them to another. It returns an error
// only if the migration must end. After any other failure the next look at the cluster tries again.
func (g *guide) moveReplicas(ctx context.Context, s step, c *cluster) error {
	goal := plan.Goal{Successors: map[int32]int32{}, FewerRacks: true}
	for _, r := range g.replace {
		m := c.node(r.old)
		if !m.serves && c.onlyOn(m.ID) > 0 {
			if m.ID == s.Node {
				return nil // the step waits for its start
			}
			continue
		}
		if m.Registered || c.replicasOn(m.ID) > 0 {
			goal.Empty = append(goal.Empty, r.old)
			goal.Successors[r.old] = r.new
		}
	}
	g.say("Waiting for " + g.awaits(s, c) + ".")
	err := g.execute(ctx, goal, g.hasMovesToTurnBack(c))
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

// finishMoves cleans up after an earlier run that was stopped during its last moves.
func (g *guide) finishMoves(ctx context.Context) {
	err := g.execute(ctx, plan.Goal{}, false)
	if err != nil && ctx.Err() == nil {
		g.say("Cannot clean up after earlier moves: " + tool.Cell(err.Error()))
	}
	g.moved = true
}

// execute carries a goal out with connections of its own, because each look of the migration closes the others.
func (g *guide) execute(ctx context.Context, goal plan.Goal, turnBack bool) error {
	kafka, err := client.New(g.io, strings.Join(g.nodes.brokers, ","), g.nodes.brokerProps)
	if err != nil {
		return err
	}
	defer kafka.Close()
	brokers := connect.Through(kafka)
	say := func(sentence string) { g.say(tool.Cell(sentence)) }
	if turnBack {
		_, err = run.Cancel(ctx, brokers, say)
		if err != nil {
			return err
		}
	}
	_, err = run.Execute(ctx, brokers, goal, run.Options{Parallel: g.parallel, Interval: g.interval, Say: say, Progress: g.sayProgress})
	g.moved = err == nil
	return err
}

// hasMovesToTurnBack reports whether replicas are on their way to a broker that leaves, as after a migration in the other direction.
func (g goal) hasMovesToTurnBack(c *cluster) bool {
	return slices.ContainsFunc(c.partitions, func(p partition) bool { return slices.ContainsFunc(p.adding, g.leaves) })
}

func (g *guide) sayProgress(p run.Progress) {
	switch {
	case p.Waiting != "":
		g.say("Waiting for " + tool.Cell(p.Waiting) + ".")
	case p.MovesDone > 0 && p.MovesDone < p.Moves:
		g.say(fmt.Sprintf("Waiting for the replicas to move: %d left.", p.Moves-p.MovesDone))
	}
}
