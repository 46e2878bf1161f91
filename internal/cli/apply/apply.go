package apply

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/admin/spec"
	"gregor/internal/base/lists"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/request"
)

// differs is the exit code of --check for a cluster that does not match the file.
const differs = 2

// Command returns the command `gregor apply`.
func Command() tool.Command {
	return tool.Command{Name: "apply", Summary: "Make a cluster match a file of topics, settings, ACLs, quotas and users", Build: build}
}

// command holds the options of gregor apply.
type command struct {
	connection                                   *client.Connection
	file, execute, check, prune, allowLoss, wait *tool.Flag
}

func build(f *tool.Flags) tool.Action {
	f.About = "Shows how a cluster differs from a YAML file such as gregor export prints. With --execute it makes the cluster match."
	f.Examples = []string{
		"gregor apply --bootstrap-server localhost:9092 --file cluster.yaml",
		"gregor apply --bootstrap-server localhost:9092 --file cluster.yaml --execute",
		"gregor apply --bootstrap-server localhost:9092 --file cluster.yaml --prune --check",
	}
	c := &command{connection: client.NewConnection(f)}
	c.connection.Bootstrap.Required()
	c.file = f.String("file", "path", "The description of the cluster, or - for standard input.").Required()
	c.execute = f.Switch("execute", "Make the changes.")
	c.check = f.Switch("check", "Change nothing, and exit with 2 if there is a difference.")
	c.prune = f.Switch("prune", "Also remove what the file lacks, in the sections that it has.")
	c.allowLoss = f.Switch("allow-data-loss", "Also make changes that can remove records, such as a shorter retention or deleting a topic.")
	c.wait = f.Int("wait", "seconds",
		"How long to wait for a cluster that is starting, and for the brokers that new topics need.").Default("0")
	f.Output()
	f.TakesWords()
	return func(ctx context.Context, streams tool.IO) error {
		if len(f.Rest) > 0 {
			return tool.Usagef("%q is no option, so nothing was done. Name one file with --file", tool.HideSecret(f.Rest[0]))
		}
		if err := tool.Exclude(c.check, c.execute); err != nil {
			return err
		}
		return tool.OrInterrupted(ctx, c.run(ctx, streams))
	}
}

func (c *command) run(ctx context.Context, streams tool.IO) error {
	file, err := readFile(c.file.Value(), streams.Input(ctx), streams.Getenv)
	if err != nil {
		return err
	}
	if err := file.errorOf(file.unreadable); err != nil && !c.check.Seen() {
		return err
	} else if err != nil {
		// A check in CI need not have the secrets.
		fmt.Fprintf(streams.Err, "%v\nThese passwords are not compared.\n", err)
	}
	plan, hangUp, err := c.plan(ctx, file, streams)
	if err != nil {
		return err
	}
	defer hangUp()
	if mistakes := lists.Filter(plan.Changes, func(c *spec.Change) bool { return c.IsMistake }); len(mistakes) > 0 {
		return errors.Join(file.refusals(plan.Refused()), errUnchanged)
	}
	out := streams.Out
	if streams.JSONOnly {
		out = streams.Err
	}
	printPlan(out, plan, c.prune.Seen())
	err = c.conclude(ctx, file, plan, func(line string) { fmt.Fprintln(out, line) })
	if !streams.JSONOnly {
		return err
	}
	return errors.Join(err, tool.PrintJSON(streams.Out, map[string]any{
		"changes": tool.OrEmpty(plan.Changes), "extra": tool.OrEmpty(plan.Extra), "uncompared": tool.OrEmpty(plan.Uncompared),
	}))
}

var errUnchanged = errors.New("Nothing was changed.")

// plan connects and compares. Until the time of --wait is over, it tries again after a failure that
// may pass.
func (c *command) plan(ctx context.Context, file *File, streams tool.IO) (*spec.Plan, func(), error) {
	props, err := c.connection.Properties()
	if err != nil {
		return nil, nil, err
	}
	options := spec.Options{Prune: c.prune.Seen(), WillExecute: c.execute.Seen()}
	options.Caller, options.HasPassword = callerOf(props), TryLogin(c.connection.Bootstrap.Value(), props)
	waiting := waiter{out: streams.Err, deadline: time.Now().Add(time.Duration(c.wait.Int()) * time.Second)}
	cluster, hangUp, err := dial(ctx, c.connection, streams)
	for err != nil && !client.IsRefusal(err) && waiting.pause(ctx, err) {
		cluster, hangUp, err = dial(ctx, c.connection, streams)
	}
	if err != nil {
		return nil, nil, err
	}
	for {
		plan, err := spec.NewPlan(ctx, cluster, &file.cluster, options)
		if err == nil && plan.LacksBrokers() && waiting.pause(ctx, file.refusals(plan.Refused())) {
			continue
		}
		if request.IsTransient(err) && waiting.pause(ctx, err) {
			continue
		}
		if err != nil {
			hangUp()
		}
		return plan, hangUp, err
	}
}

// conclude says what follows from the plan, or executes it.
func (c *command) conclude(ctx context.Context, file *File, plan *spec.Plan, say func(string)) error {
	obstacles := file.refusals(plan.Refused())
	lacksConsent := len(plan.Losses()) > 0 && !c.allowLoss.Seen()
	switch {
	case c.check.Seen() && len(plan.Changes) > 0:
		say("The cluster differs from the file: " + countChanges(plan) + ".")
		return tool.Exit(differs)
	case obstacles != nil:
		return errors.Join(obstacles, errUnchanged)
	case lacksConsent && c.execute.Seen():
		return errors.Join(file.losses(plan), errors.New("Nothing was changed. If these records may go, add --allow-data-loss."))
	case c.execute.Seen():
		if err := plan.Execute(ctx, c.allowLoss.Seen()); err != nil {
			done := lists.Filter(plan.Changes, func(c *spec.Change) bool { return c.IsDone })
			say(fmt.Sprintf("Stopped after %d of %s. Repeat the command to finish.", len(done), countChanges(plan)))
			return err
		}
	case lacksConsent:
		say("To make " + countChanges(plan) + ", add --execute --allow-data-loss.")
		return nil
	case len(plan.Changes) > 0:
		say("To make " + countChanges(plan) + ", add --execute.")
		return nil
	}
	if len(plan.Changes) > 0 {
		say("Made " + countChanges(plan) + ".")
	}
	say("The cluster matches the file.")
	return nil
}
