package balance

import (
	"context"
	"math"
	"slices"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/report"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/lists"
	"gregor/internal/base/selection"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/request"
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
	topics := f.Topics("Move only the partitions of these topics.")
	factor := f.Int("replication-factor", "replicas",
		"Change the replication factor of the topics of --topics to this number, and move nothing else.")
	return func(ctx context.Context, io tool.IO) error {
		settings, err := o.runOptions()
		if err != nil {
			return err
		}
		selected, err := topics.Selection()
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
		if o.cancel.Seen() {
			result, err := run.Cancel(ctx, s.cluster, s.say)
			return s.endCancel(ctx, result, err)
		}
		if goal.Topics, err = namesOf(ctx, s.cluster, selected); err != nil {
			return interruptedOr(ctx, err, nothingChanged)
		}
		if o.execute.Seen() {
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

// namesOf returns the sorted names of the selected topics, or nil if the user has not selected any.
// Plain names are left to the plan, which says what is wrong with one.
func namesOf(ctx context.Context, cluster run.Client, selected selection.Selection) ([]string, error) {
	names := selected.Names()
	if !selected.IsOnlyNames() {
		resp, err := request.AllMetadata(ctx, cluster(-1))
		if err != nil {
			return nil, err
		}
		names = nil
		for _, t := range resp.Topics {
			if t.Topic != nil {
				names = append(names, *t.Topic)
			}
		}
		if err := selection.NoMatch("topic", selected.Unmatched(names)); err != nil {
			return nil, err
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(lists.Filter(names, selected.Matches)))), nil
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
