package leave

import (
	"fmt"
	"slices"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/words"
)

// Task selects the nodes or the log directory to decommission.
type Task struct {
	// Nodes are brokers, controllers or both. They may be down.
	Nodes []int32
	// LogDir, if set, limits the task to this log directory. Nodes must then have one element, and
	// that node stays in the cluster.
	LogDir string
	// AwaitStop makes Execute wait until the nodes have stopped, and then unregister them.
	// Otherwise Execute returns as soon as the nodes may be stopped, and must be called again to
	// unregister them.
	AwaitStop bool
	// IfPresent treats an unknown node as already removed. By default an unknown node is refused,
	// because its id may be a typo.
	IfPresent bool
}

// Preview is what Execute would do.
type Preview struct {
	Cluster *plan.Cluster
	Plan    *plan.Plan
	Steps   []string // Steps describes the remaining steps, in order.
	Notes   []string // Notes are warnings for the operator, in addition to Plan.Notes.

	goal    plan.Goal
	members *members
	dir     *directory // dir is nil unless Task.LogDir is set and still in log.dirs.
}

// Outcome describes what Execute has done. It is valid even if Execute returns an error.
type Outcome struct {
	run.Result
	MayStop []int32  // nodes that are empty, do not vote, and still run
	Removed []int32  // nodes that are no longer part of the cluster
	Summary []string // Summary tells the operator the result, and what to do next.
}

// validated checks the task, and returns it with Nodes sorted and deduplicated.
func (t Task) validated() (Task, error) {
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

// named returns "node 1" or "nodes 1, 2". It abbreviates long lists.
func named(noun string, ids []int32) string { return words.SomeNamed(noun, ids, 20) }
