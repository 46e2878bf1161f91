package balance

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/admin/balance/leave"
	"gregor/internal/admin/balance/plan"
	"gregor/internal/cli/tool"
)

// DecommissionCommand returns the command `gregor decommission`.
func DecommissionCommand() tool.Command {
	return tool.Command{
		Name:    "decommission",
		Summary: "Empty a node or one of its disks, and take it out of the cluster",
		Build:   buildDecommission,
	}
}

func buildDecommission(f *tool.Flags) tool.Action {
	f.About = "Takes a node out of the cluster. It cordons the node, so that it gets no new replicas, moves all its replicas away,\n" +
		"removes it from the voters, and says when you may stop it. After the stop, run the same command again to unregister\n" +
		"the node. For a node that is already down, one run does all of this.\n" +
		"Without --execute it prints the steps, or why the cluster does not allow them, and changes nothing.\n" + exitCodes
	f.Examples = []string{
		"gregor decommission --bootstrap-server localhost:9092 --id 4",
		"gregor decommission --bootstrap-server localhost:9092 --id 4 --execute",
		"gregor decommission --bootstrap-server localhost:9092 --id 4,5 --execute --wait --throttle 100MB",
		"gregor decommission --bootstrap-server localhost:9092 --id 2 --log-dir /disk2/kafka --execute",
		"gregor decommission --bootstrap-server localhost:9092 --id 4 --cancel",
	}
	o := newOptions(f, "Stop the moves, remove their throttles, and let the node get new replicas again. Replicas that have moved stay.")
	ids := f.String("id", "node,...",
		"The ids of the nodes that leave: brokers, controllers or both. If several leave together, no replica moves from "+
			"one of them to another. May be given several times.").Repeatable().
		Required()
	logDir := f.String("log-dir", "path",
		"Empty only this log directory of the broker. Its replicas move to the broker's other disks, or else to other "+
			"brokers. The broker stays in the cluster.")
	wait := f.Switch("wait", "With --execute: do not return when the node is empty, but wait until you have stopped it, and unregister it.")
	ifPresent := f.Switch("if-present",
		"Succeed even if the cluster has no such node or directory, so that a script can repeat the command. Without this "+
			"option the command fails.")
	return func(ctx context.Context, io tool.IO) error {
		settings, err := o.runOptions()
		if err != nil {
			return err
		}
		task, err := taskOf(ids, logDir)
		if err != nil {
			return err
		}
		task.AwaitStop = wait.Seen()
		task.IfPresent = ifPresent.Seen()
		s, err := o.open(ctx, io, settings)
		if err != nil {
			return err
		}
		defer s.close()
		if o.cancel.Seen() {
			result, err := leave.Cancel(ctx, s.cluster, task, s.say)
			return s.endCancel(ctx, result, err)
		}
		preview, err := leave.Prepare(ctx, s.cluster, task)
		if err != nil {
			return interruptedOr(ctx, err, nothingChanged)
		}
		s.showSteps(preview)
		if o.execute.Seen() {
			outcome, err := leave.Execute(ctx, s.cluster, task, s.watched(nil))
			return s.endRun(ctx, outcome.Result, outcome.Summary, err)
		}
		s.printWarnings(preview.Cluster, preview.Plan)
		if len(preview.Steps) == 0 {
			s.say("No step is left to do.")
		} else {
			s.say("Nothing was changed. Add --execute to take these steps.")
		}
		return s.printJSON(preview.Plan)
	}
}

func taskOf(ids, logDir *tool.Flag) (leave.Task, error) {
	task := leave.Task{LogDir: logDir.Value()}
	// Reject an empty --log-dir. Otherwise an unset variable in a script would decommission the
	// whole broker instead of one disk.
	if logDir.Seen() && strings.TrimSpace(task.LogDir) == "" {
		return task, tool.Usagef("Option log-dir is empty, but must name an entry of the broker's log.dirs")
	}
	for _, list := range ids.Values() {
		for word := range strings.SplitSeq(list, ",") {
			id, err := strconv.ParseUint(strings.TrimSpace(word), 10, 31)
			if err != nil {
				return task, tool.Usagef("Option id is %q, but must be the ids of nodes, such as 4 or 4,5", list)
			}
			task.Nodes = append(task.Nodes, int32(id))
		}
	}
	return task, nil
}

func (s *session) showSteps(preview *leave.Preview) {
	s.showPlan(preview.Cluster, preview.Plan, plan.Goal{})
	s.printNotes(preview.Notes)
	if len(preview.Steps) > 0 {
		s.say("\nSteps:")
	}
	for i, step := range preview.Steps {
		s.say(fmt.Sprintf("  %d. %s", i+1, step))
	}
	s.say("")
}
