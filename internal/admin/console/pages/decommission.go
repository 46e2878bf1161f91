package pages

import (
	"context"
	"fmt"

	"gregor/internal/admin/balance/leave"
	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/admin/console/background"
	"gregor/internal/admin/console/view"
)

// departure contains the decommission task parsed from the URL query, and its preview.
type departure struct {
	task    leave.Task
	options run.Options
	preview *leave.Preview
}

func decommission(ctx context.Context, r *Request, page *view.Page) error {
	plans, err := showRun(ctx, r, page, "gregor decommission")
	if err != nil || !plans {
		return err
	}
	fields := []view.Field{r.queryInput("node", "Node", "its id"), r.queryInput("dir", "Only this log directory", "the whole node")}
	ask := view.Ask("Plan", append(fields, r.paceFields()...)...)
	ask.Note = "Empties a node or one of its disks. Do it again after you have stopped the node, to unregister it."
	page.Add(ask)
	if !r.Query.Has("node") {
		return nil
	}
	d, err := planDeparture(ctx, r)
	if err != nil {
		return err
	}
	showPlan(r, page, d.preview.Cluster, d.preview.Plan, plan.Goal{}, d.options.Throttle)
	if len(d.preview.Steps) == 0 {
		page.Add(view.Section{Note: "No step is left to do.", List: d.preview.Notes})
		return nil
	}
	start := view.Act("decommission", "Decommission",
		"Nothing is changed yet. The run takes these steps, and goes on when you leave this page.")
	start.List = append(d.preview.Steps, d.preview.Notes...)
	page.Add(start.Confirmed(nodeName(d.task)))
	page.Add(view.Act("keep-node", "Keep the node", "Takes back a decommission: the moves stop, and the node gets new replicas again."))
	showMoves(r, page, d.preview.Plan)
	return nil
}

func (r *Request) leaveTask() (leave.Task, error) {
	id, err := number[int32]("the node", r.queried("node"))
	return leave.Task{Nodes: []int32{id}, LogDir: r.queried("dir")}, err
}

func nodeName(task leave.Task) string { return fmt.Sprint("node ", task.Nodes[0]) }

func planDeparture(ctx context.Context, r *Request) (d departure, err error) {
	d.task, err = r.leaveTask()
	if err != nil {
		return d, err
	}
	d.options, err = r.runOptions()
	if err != nil {
		return d, err
	}
	err = r.mayPlan("gregor decommission")
	if err != nil {
		return d, err
	}
	d.preview, err = leave.Prepare(ctx, r.Kafka.ForMoves(), d.task)
	return d, err
}

func startDecommission(ctx context.Context, r *Request) error {
	d, err := planDeparture(ctx, r)
	if err != nil {
		return err
	}
	err = r.confirmed(nodeName(d.task))
	if err != nil {
		return err
	}
	job := background.Job{Title: "Decommission of " + nodeName(d.task), Cancel: cancelDeparture(d.task)}
	if d.task.LogDir != "" {
		job.Title = "Decommission of a log directory of " + nodeName(d.task)
	}
	return startRun(ctx, r, job, d.preview.Plan, d.options, func(ctx context.Context, client run.Client, o run.Options) ([]string, error) {
		outcome, err := leave.Execute(ctx, client, d.task, o)
		return append(conclusions(outcome.Result), outcome.Summary...), err
	})
}

func cancelDeparture(task leave.Task) func(context.Context, run.Client) error {
	return func(ctx context.Context, client run.Client) error {
		_, err := leave.Cancel(ctx, client, task, nil)
		return err
	}
}

// keepNode cancels a node's decommission when no job for it is running in this console. Either the
// job has ended, or the decommission was started elsewhere.
func keepNode(ctx context.Context, r *Request) error {
	task, err := r.leaveTask()
	if err != nil {
		return err
	}
	status, _ := r.Runs.Status()
	if status.Running {
		return background.ErrBusy
	}
	return cancelDeparture(task)(ctx, r.Kafka.ForMoves())
}
