package replicas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

// partitionState is the progress of one partition's reassignment, for both text and JSON output.
type partitionState struct {
	ident.TopicPartition
	Done     bool    `json:"done"`
	Replicas []int32 `json:"replicas"` // null: there is no such partition
	Target   []int32 `json:"target"`
}

// strays reports whether a partition's replicas differ from the plan, although no reassignment is
// running.
func (s partitionState) strays() bool { return s.Done && !slices.Equal(s.Replicas, s.Target) }

func (s partitionState) String() string {
	switch {
	case !s.Done:
		return fmt.Sprintf("Reassignment of partition %s is still in progress.", s.TopicPartition)
	case slices.Equal(s.Replicas, s.Target):
		return fmt.Sprintf("Reassignment of partition %s is completed.", s.TopicPartition)
	}
	return fmt.Sprintf("There is no active reassignment of partition %s, but replica set is %s rather than %s.",
		s.TopicPartition, tool.Join(s.Replicas, ","), tool.Join(s.Target, ","))
}

// settlePause is how long to wait for a broker that may be behind the controller.
const settlePause = 300 * time.Millisecond

// verify prints the progress of a plan, and removes the throttles when nothing moves any more. It
// fails if the plan is neither complete nor in progress.
func (c *reassigner) verify(ctx context.Context, plan *reassignment, preserve bool) error {
	states, anyRunning, err := c.partitionStates(ctx, plan)
	if err == nil && slices.ContainsFunc(states, partitionState.strays) {
		// The controller reports the reassignment as finished, but the broker that supplied the
		// replicas may have stale metadata. Wait briefly, and check again.
		if !clock.Sleep(ctx, settlePause) {
			return ctx.Err()
		}
		states, anyRunning, err = c.partitionStates(ctx, plan)
	}
	if err != nil {
		return err
	}
	c.say("Status of partition reassignment:")
	for _, s := range states {
		c.say("%s", s)
	}
	moves, err := c.moveStates(ctx, plan.moves)
	if err != nil {
		return err
	}
	c.say("%s", strings.Join(moveLines(moves), "\n"))
	moving := slices.ContainsFunc(moves, func(m moveState) bool { return !m.done() })
	clear := !anyRunning && !moving && !preserve
	if clear {
		if err := c.clearThrottles(ctx, plan); err != nil {
			return err
		}
	}
	outcome := tool.FailIf(c.skippedBroker || slices.ContainsFunc(states, partitionState.strays) ||
		slices.ContainsFunc(moves, moveState.strays))
	if !c.asJSON {
		return outcome
	}
	err = tool.PrintJSON(c.IO.Out, struct {
		Partitions       []partitionState `json:"partitions"`
		Moves            []moveState      `json:"logDirMoves"`
		AnyRunning       bool             `json:"anyReassignmentRunning"` // includes reassignments outside this plan
		ThrottlesCleared bool             `json:"throttlesCleared"`
	}{append([]partitionState{}, states...), append([]moveState{}, moves...), anyRunning, clear})
	return cmp.Or(err, outcome)
}

func (c *reassigner) partitionStates(ctx context.Context, plan *reassignment) (states []partitionState, anyRunning bool, err error) {
	running, err := request.ListReassignments(ctx, c, tool.RequestTimeoutMs, tool.Answer)
	if err != nil {
		return nil, false, err
	}
	placed, err := c.knownPartitions(ctx, plan)
	if err != nil {
		return nil, false, err
	}
	targets := plan.assignment()
	for _, tp := range ident.SortedPartitions(targets) {
		s := partitionState{TopicPartition: tp, Done: true, Replicas: placed[tp], Target: targets[tp]}
		if r, ok := running[tp]; ok {
			s.Done, s.Replicas = false, r.Replicas
		}
		states = append(states, s)
	}
	return states, len(running) > 0, nil
}

// knownPartitions returns the current replicas of the plan's topics. It omits topics that do not
// exist.
func (c *reassigner) knownPartitions(ctx context.Context, plan *reassignment) (assignment, error) {
	all := assignment{}
	for _, topic := range plan.topics() {
		found, err := c.assignmentOf(ctx, []string{topic})
		var unknown unknownTopic
		switch {
		case errors.As(err, &unknown):
		case err != nil:
			return nil, err
		}
		for tp, replicas := range found {
			all[tp] = replicas
		}
	}
	return all, nil
}

// cancel cancels the reassignments of a plan that are still running.
func (c *reassigner) cancel(ctx context.Context, plan *reassignment, preserve bool) error {
	running, err := request.ListReassignments(ctx, c, tool.RequestTimeoutMs, tool.Answer, tool.OrEmpty(plan.names())...)
	if err != nil {
		return err
	}
	cancelled := assignment{}
	for _, tp := range plan.names() {
		if _, isRunning := running[tp]; isRunning {
			cancelled[tp] = nil
		}
	}
	if len(cancelled) == 0 {
		fmt.Fprintln(c.IO.Out, "None of the specified partition reassignments are active.")
	} else {
		failed, err := c.alterReassignments(ctx, cancelled, false)
		if err != nil {
			return err
		}
		if len(failed) > 0 {
			return plainError{
				fmt.Sprintf("Error cancelling partition reassignment%s for:\n%s", tool.Plural(len(failed)), partitionErrors(failed)),
			}
		}
		fmt.Fprintf(c.IO.Out, "Successfully cancelled partition reassignment%s for: %s\n",
			tool.Plural(len(cancelled)), tool.Join(ident.SortedPartitions(cancelled), ","))
	}
	moves, err := c.moveStates(ctx, plan.moves)
	if err != nil {
		return err
	}
	back := map[topicReplica]string{}
	for _, m := range moves {
		if !m.done() {
			back[m.replica()] = m.Current
		}
	}
	if len(back) == 0 {
		fmt.Fprintln(c.IO.Out, "None of the specified partition moves are active.")
	} else if err := c.startMoves(ctx, back); err != nil {
		return err
	}
	if preserve {
		return nil
	}
	if err := c.clearThrottles(ctx, plan); err != nil {
		return err
	}
	return tool.FailIf(c.skippedBroker)
}

// runningReassignment is one line of --list. It is also the format of --output json.
type runningReassignment struct {
	ident.TopicPartition
	Replicas []int32 `json:"replicas"`
	Adding   []int32 `json:"addingReplicas"`
	Removing []int32 `json:"removingReplicas"`
}

func (r runningReassignment) String() string {
	line := fmt.Sprintf("%s: replicas: %s.", r.TopicPartition, tool.Join(r.Replicas, ","))
	if len(r.Adding) > 0 {
		line += fmt.Sprintf(" adding: %s.", tool.Join(r.Adding, ","))
	}
	if len(r.Removing) > 0 {
		line += fmt.Sprintf(" removing: %s.", tool.Join(r.Removing, ","))
	}
	return line
}

// list prints the running reassignments.
func (c *reassigner) list(ctx context.Context) error {
	running, err := request.ListReassignments(ctx, c, tool.RequestTimeoutMs, tool.Answer)
	if err != nil {
		return err
	}
	found := []runningReassignment{}
	for _, tp := range ident.SortedPartitions(running) {
		r := running[tp]
		found = append(found, runningReassignment{
			tp, tool.OrEmpty(r.Replicas), tool.OrEmpty(r.AddingReplicas), tool.OrEmpty(r.RemovingReplicas),
		})
	}
	if c.asJSON {
		return tool.PrintJSON(c.IO.Out, found)
	}
	if len(found) == 0 {
		fmt.Fprintln(c.IO.Out, "No partition reassignments found.")
		return nil
	}
	fmt.Fprintln(c.IO.Out, "Current partition reassignments:")
	for _, r := range found {
		fmt.Fprintln(c.IO.Out, r)
	}
	return nil
}
