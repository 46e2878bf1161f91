package pages

import (
	"context"
	"fmt"
	"slices"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/report"
	"gregor/internal/admin/balance/run"
	"gregor/internal/admin/console/background"
	"gregor/internal/admin/console/view"
)

const cancelAction = "cancel-run"

// showRun adds two things to a page: the status of the rebalancing that this console has started,
// and the running reassignments. The command argument names the equivalent command-line tool.
//
// It reports whether the caller should also compute and show a new rebalancing plan. Planning is
// expensive, so the result is false when the page refreshes automatically.
func showRun(ctx context.Context, r *Request, page *view.Page, command string) (plans bool, err error) {
	// Refuse a very large cluster even if no plan is needed, because listing the running moves
	// reads the sizes of all logs.
	err = r.mayPlan(command)
	if err != nil {
		return false, err
	}
	// This call fails unless the user has Describe on the cluster. It thereby serves as the
	// permission check for the rebalancing status below.
	moves, err := run.Running(ctx, r.Kafka.ForMoves())
	if err != nil {
		return false, err
	}
	status, known := r.Runs.Status()
	section := view.Section{Note: "This console has no run."}
	if known {
		section = runSection(r, status)
	}
	section.Live = "run"
	if len(moves) > 0 {
		section.Table = view.Paged(r.Query, "running moves", "Topic, Partition, From, To, Size, Copied, Started by", moves, runningRow)
	}
	page.Add(section)
	if status.Running || slices.ContainsFunc(moves, func(m run.Move) bool { return m.Ours }) {
		page.Add(view.Act(cancelAction, "Cancel",
			"Stops the moves that gregor has started, here or elsewhere, and removes their throttles. Complete moves stay."))
	}
	return !r.Live && !status.Running, nil
}

func runSection(r *Request, status background.Status) view.Section {
	p := status.Progress
	section := view.Section{Title: status.Title}
	add := func(name string, value view.Cell) { section.Facts = append(section.Facts, view.NewFact(name, value)) }
	add("State", runState(status))
	if p.Moves > 0 {
		add("Progress", view.Bar(int64(report.Percent(p)), 100))
		add("Moves", view.Text(fmt.Sprintf("%d of %d", p.MovesDone, p.Moves)))
		add("Copied", view.Text(view.Size(p.BytesDone)+" of "+view.Size(p.Bytes)))
	}
	if status.Running && p.Left >= 0 {
		add("Time left", view.Text(report.Time(p.Left)))
	}
	if status.Running && p.Rate > 0 {
		add("Rate", view.Text(report.Rate(p.Rate)))
	}
	section.Note = "Started at " + status.Began.UTC().Format("2006-01-02 15:04:05 UTC") + "."
	if !status.Running {
		section.Links = []view.Link{{Text: "Plan again", URL: r.path + view.With(r.Query)}}
	}
	// The messages name topics, which another user may not be allowed to see.
	if status.User != r.User {
		section.Note += " Only " + status.User + ", who has started it, sees its messages."
		return section
	}
	section.List = status.Messages
	section.Problem = problem(status.Err)
	if status.Running && p.Waiting != "" {
		section.Problem = "It waits for " + p.Waiting + "."
		section.ProblemURL = "/reassignments"
	}
	return section
}

func runState(status background.Status) view.Cell {
	switch {
	case status.Running:
		return view.Text("running").As(view.Good)
	case status.Cancelled:
		return view.Text("cancelled").As(view.Warn)
	case status.Err != nil:
		return view.Text("failed").As(view.Bad)
	}
	return view.Text("done").As(view.Good)
}

func runningRow(m run.Move) view.Row {
	starter := "somebody else"
	if m.Ours {
		starter = "gregor"
	}
	return view.Row{
		topicLink(m.Topic), view.Text(m.Partition), view.Text(view.IDs(m.From)), view.Text(view.IDs(m.To)),
		view.Bytes(m.Bytes), view.Bar(m.Copied, m.Bytes), view.Text(starter),
	}
}

// startRun runs a job in the background as the requesting user. It checks the user's permissions
// first, instead of letting the job fail. A denial is thus audited as part of this HTTP request,
// and does not overwrite the status of the previous job.
func startRun(ctx context.Context, r *Request, job background.Job, p *plan.Plan, options run.Options,
	execute func(context.Context, run.Client, run.Options) ([]string, error),
) error {
	err := run.Check(ctx, r.Kafka.ForMoves(), p, options)
	if err != nil {
		return err
	}
	client, disconnect, err := r.Kafka.ForRun()
	if err != nil {
		return err
	}
	job.User = r.User
	job.Execute = func(ctx context.Context, o run.Options) ([]string, error) {
		defer disconnect()
		return execute(ctx, client, o)
	}
	err = r.Runs.Start(job, options)
	if err != nil {
		disconnect()
	}
	return err
}

// conclusions returns the messages to show when a rebalancing has ended.
func conclusions(result run.Result) []string {
	done := report.Done(result)
	if done == "" {
		return result.Notes
	}
	return append([]string{done}, result.Notes...)
}

// cancelRun cancels all moves started by gregor, and stops the console's background run, if any.
func cancelRun(ctx context.Context, r *Request) error {
	return cancelAs(ctx, r.Kafka.ForMoves(), r.Runs)
}

// cancelAs implements cancelRun with the permissions of client.
func cancelAs(ctx context.Context, client run.Client, runs *background.Runner) error {
	status, _ := runs.Status()
	if !status.Running {
		return cancelMoves(ctx, client)
	}
	// runs.Stop acts within this process, so no broker checks the user's ACLs for it. Check first
	// that the user may alter the cluster.
	err := run.Check(ctx, client, &plan.Plan{}, run.Defaults())
	if err != nil {
		return err
	}
	runs.Stop()
	return status.Cancel(ctx, client)
}
