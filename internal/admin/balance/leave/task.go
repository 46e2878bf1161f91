package leave

import (
	"fmt"
	"slices"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/words"
)

// Task says what leaves the cluster.
type Task struct {
	// Nodes are brokers, controllers or both. They may be down.
	Nodes []int32
	// LogDir limits the task to one log directory of the only node. The node stays.
	LogDir string
	// AwaitStop makes Execute wait until the nodes have stopped, and unregister them. Without it Execute returns when they may be
	// stopped, and the same task unregisters them later.
	AwaitStop bool
	// IfPresent counts a node as removed if the cluster has no trace of it. Without it that is refused, because the id may be wrong.
	IfPresent bool
}

// Preview is what Execute would do.
type Preview struct {
	Cluster *plan.Cluster
	Plan    *plan.Plan
	Steps   []string // sentences, in their order; none if all is done
	Notes   []string // sentences: what to know before, beside the notes of the plan

	goal    plan.Goal
	members *members
	dir     *directory // nil unless the task has a LogDir that the broker still has
}

// Outcome is what Execute has done. It is also valid beside an error.
type Outcome struct {
	run.Result
	MayStop []int32  // nodes that are empty, do not vote, and still run
	Removed []int32  // nodes that are no longer part of the cluster
	Summary []string // sentences: what has been reached, and what the operator does next
}

// checked returns the task with each node once, in the order of the ids.
func (t Task) checked() (Task, error) {
	t.Nodes = slices.Compact(slices.Sorted(slices.Values(t.Nodes)))
	switch {
	case len(t.Nodes) == 0:
		return t, refuse("Name the node that is to leave.")
	case t.Nodes[0] < 0:
		return t, refuse("%d is not the id of a node.", t.Nodes[0])
	case t.LogDir != "" && len(t.Nodes) > 1:
		return t, refuse("A log directory belongs to one broker, but %s are named.", named("node", t.Nodes))
	case t.LogDir != "" && t.AwaitStop:
		return t, refuse("A broker stays in the cluster when one of its log directories leaves, so there is no shutdown to wait for.")
	}
	return t, nil
}

func refuse(format string, args ...any) error {
	return &plan.Refusal{Reason: fmt.Sprintf(format, args...)}
}

// named returns "node 1" or "nodes 1, 2", with the first ids of many.
func named(noun string, ids []int32) string { return words.SomeNamed(noun, ids, 20) }
