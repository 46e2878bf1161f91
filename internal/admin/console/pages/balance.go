package pages

import (
	"context"
	"strings"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/report"
	"gregor/internal/admin/balance/run"
	"gregor/internal/admin/console/background"
	"gregor/internal/admin/console/view"
)

// balanceWord is the word that a user must type to confirm the start of balancing.
const balanceWord = "balance"

// balancing contains the goal and options parsed from the URL query, and the resulting plan.
type balancing struct {
	goal    plan.Goal
	options run.Options
	cluster *plan.Cluster
	plan    *plan.Plan
}

func balance(ctx context.Context, r *Request, page *view.Page) error {
	plans, err := showRun(ctx, r, page, "gregor balance")
	if err != nil || !plans {
		return err
	}
	fields := []view.Field{r.queryInput("topics", "Topics", "all"), r.queryInput("factor", "New replication factor", "unchanged")}
	page.Add(view.Ask("Plan", append(fields, r.paceFields()...)...))
	b, err := planBalancing(ctx, r)
	if err != nil {
		return err
	}
	showPlan(r, page, b.cluster, b.plan, b.goal, b.options.Throttle)
	if len(b.plan.Moves) > 0 || report.PendingIn(b.cluster, b.goal) != (report.Pending{}) {
		const note = "Nothing is changed yet. The run plans again when it starts, and goes on when you leave this page."
		page.Add(view.Act("balance", "Balance", note).Confirmed(balanceWord))
	} else {
		page.Add(view.Act("clean-up", "Remove throttles",
			"Cancels a run that was interrupted, so that it leaves no throttle. Other throttles stay."))
	}
	showMoves(r, page, b.plan)
	return nil
}

func planBalancing(ctx context.Context, r *Request) (b balancing, err error) {
	b.goal, err = r.balanceGoal()
	if err != nil {
		return b, err
	}
	b.options, err = r.runOptions()
	if err != nil {
		return b, err
	}
	err = r.mayPlan("gregor balance")
	if err != nil {
		return b, err
	}
	b.cluster, err = run.Look(ctx, r.Kafka.ForMoves())
	if err != nil {
		return b, err
	}
	b.plan, err = plan.Make(b.cluster, b.goal)
	return b, err
}

func (r *Request) balanceGoal() (plan.Goal, error) {
	topics := strings.Fields(strings.ReplaceAll(r.queried("topics"), ",", " "))
	factor, err := optionalNumber[int16]("the replication factor", r.queried("factor"))
	switch {
	case err != nil:
		return plan.Goal{}, err
	case factor < 0:
		return plan.Goal{Even: true, Topics: topics}, nil
	case factor == 0:
		return plan.Goal{}, invalid("the replication factor must be at least 1")
	case len(topics) == 0:
		return plan.Goal{}, invalid("name the topics that should get the new replication factor")
	}
	return plan.Goal{Topics: topics, ReplicationFactor: int(factor)}, nil
}

func startBalancing(ctx context.Context, r *Request) error {
	err := r.confirmed(balanceWord)
	if err != nil {
		return err
	}
	b, err := planBalancing(ctx, r)
	if err != nil {
		return err
	}
	job := background.Job{Title: "Balancing", Cancel: cancelMoves}
	return startRun(ctx, r, job, b.plan, b.options, func(ctx context.Context, client run.Client, o run.Options) ([]string, error) {
		result, err := run.Execute(ctx, client, b.goal, o)
		return conclusions(result), err
	})
}

func cancelMoves(ctx context.Context, client run.Client) error {
	_, err := run.Cancel(ctx, client, nil)
	return err
}
