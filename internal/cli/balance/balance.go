package balance

import (
	"context"
	"math"
	"slices"
	"strings"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/report"
	"gregor/internal/admin/balance/run"
	"gregor/internal/cli/tool"
)

// Command returns the command `gregor balance`.
func Command() tool.Command {
	return tool.Command{
		Name:             "balance",
		Summary:          "Spread replicas and leaders evenly over the brokers and their disks",
		NeedsOnlyCluster: true,
		Build:            buildBalance,
	}
}

func buildBalance(f *tool.Flags) tool.Action {
	f.About = "Spreads replicas and leaders evenly over the brokers and their disks, and copies as few bytes as it can.\n" +
		"Without --execute it prints the cluster before and after, and changes nothing. It also works on Apache Kafka.\n" + exitCodes
	f.Examples = []string{
		"gregor balance --bootstrap-server localhost:9092",
		"gregor balance --bootstrap-server localhost:9092 --execute --throttle 100MB",
		"gregor balance --bootstrap-server localhost:9092 --topic orders --replication-factor 3 --execute",
		"gregor balance --bootstrap-server localhost:9092 --output json > plan.json",
		"gregor balance --bootstrap-server localhost:9092 --cancel",
	}
	o := newOptions(f,
		"Stop the moves that this command has started, wherever it ran, and remove their throttles. Other reassignments go on.")
	topics := f.String("topic", "name,...", "Move only the partitions of these topics. May be given several times.").Repeatable()
	factor := f.Int("replication-factor", "replicas",
		"Change the replication factor of the topics of --topic to this number, and move nothing else.")
	return func(ctx context.Context, io tool.IO) error {
		settings, err := o.runOptions()
		if err != nil {
			return err
		}
		goal, err := goalOf(topics, factor)
		if err != nil {
			return err
		}
		s, err := o.open(ctx, io, settings)
		if err != nil {
			return err
		}
		defer s.close()
		switch {
		case o.cancel.Seen():
			result, err := run.Cancel(ctx, s.cluster, s.say)
			return s.endCancel(ctx, result, err)
		case o.execute.Seen():
			result, err := run.Execute(ctx, s.cluster, goal, s.watched(func(cluster *plan.Cluster, p *plan.Plan) {
				s.showPlan(cluster, p, goal)
				s.say("")
			}))
			return s.endRun(ctx, result, nil, err)
		}
		return previewBalance(ctx, s, goal)
	}
}

func goalOf(topics, factor *tool.Flag) (plan.Goal, error) {
	goal := plan.Goal{Even: !factor.Seen(), ReplicationFactor: factor.Int()}
	for _, list := range topics.Values() {
		for name := range strings.SplitSeq(list, ",") {
			name = strings.TrimSpace(name)
			if name == "" {
				return goal, tool.Usagef("Option topic is %q, but must name topics", list)
			}
			goal.Topics = append(goal.Topics, name)
		}
	}
	slices.Sort(goal.Topics)
	goal.Topics = slices.Compact(goal.Topics)
	if !factor.Seen() {
		return goal, nil
	}
	if goal.ReplicationFactor < 1 || goal.ReplicationFactor > math.MaxInt16 {
		return goal, tool.Usagef("Option replication-factor is %d, but must be from 1 to the number of brokers", goal.ReplicationFactor)
	}
	if !topics.Seen() {
		return goal, tool.Usagef("Option replication-factor needs --topic, with the topics to change")
	}
	return goal, nil
}

func previewBalance(ctx context.Context, s *session, goal plan.Goal) error {
	cluster, err := run.Look(ctx, s.cluster)
	if err != nil {
		return interruptedOr(ctx, err, nothingChanged)
	}
	p, err := plan.Make(cluster, goal)
	if err != nil {
		return err
	}
	s.showPlan(cluster, p, goal)
	s.printWarnings(cluster, p)
	pending := report.PendingIn(cluster, goal)
	switch {
	case pending.Moving > 0:
		s.say("\nNothing was changed. Add --execute to go on, or --cancel to stop the moves that gregor has started.")
	case run.IsUnfinished(ctx, s.cluster):
		s.say("\nNothing was changed. An earlier run has not ended, so its throttles may still be set. " +
			"Add --execute to finish it, or --cancel to remove them.")
	case len(p.Moves) > 0 || pending.Elections > 0:
		s.say("\nNothing was changed. Add --execute to carry the plan out.")
	}
	return s.printJSON(p)
}
