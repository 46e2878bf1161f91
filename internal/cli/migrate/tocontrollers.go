package migrate

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/base/words"
	"gregor/internal/cli/tool"
	"gregor/internal/config/jvm"
	"gregor/internal/network/peer"
	"gregor/internal/node/tocontrollers"
)

func toControllersCommand() tool.Command {
	return tool.Command{
		Name:    "migrate to-controllers",
		Summary: "Move a cluster of gregor from ZooKeeper to controllers, with one short stop.",
		Build:   buildToControllers,
	}
}

func buildToControllers(f *tool.Flags) tool.Action {
	f.About = "Moves topics, records, offsets, settings, users and ACLs from ZooKeeper to a quorum of controllers among the brokers.\n" +
		"Without --execute it only checks, and the cluster may run. Then stop all brokers, leave ZooKeeper running, and run it with --execute on the machine of each broker. " +
		"It writes a new properties file for each, to start the node with. If it is interrupted, run it again."
	f.Examples = []string{
		"gregor migrate to-controllers --config config/server0.properties config/server1.properties config/server2.properties",
		"gregor migrate to-controllers --config config/server.properties --voters 1,2,3 --execute",
		"gregor migrate to-controllers --config config/server.properties --rollback --execute",
	}
	f.TakesWords()
	files := f.String("config", "file",
		"The properties file with which a broker of this machine runs on ZooKeeper. More files may follow.").
		Repeatable()
	overrides := f.String("override", "key=value",
		"A setting that the brokers are started with besides their files. It goes into the new files.").Repeatable()
	voters := f.String("voters", "id[@host:port],...",
		"The brokers that become controllers too. Default: three from different racks, each on the port of its listener between brokers plus 10000.")
	outputDir := f.String("output-dir", "directory", "Where the new files NAME-controllers.properties are. Default: beside the old ones.")
	rollback := f.Switch("rollback", "Return to ZooKeeper, with all that has changed since the move.")
	execute := f.Switch("execute",
		"Carry the plan out. Without this option nothing is changed. If the command is interrupted, run it again.")
	return func(ctx context.Context, io tool.IO) error {
		o := tocontrollers.Options{
			Files: slices.Concat(files.Values(), f.Rest), Overrides: overrides.Values(), Java: jvm.Read(jvm.Broker, os.Getenv),
			OutputDir: outputDir.Value(), Voters: voters.Value(), Rollback: rollback.Seen(), FS: vfs.OS{}, Dial: peer.DialTCP,
		}
		if len(o.Files) == 0 {
			return tool.Usagef("give --config FILE for each broker of this machine")
		}
		return moveToControllers(ctx, io.Out, o, execute.Seen())
	}
}

func moveToControllers(ctx context.Context, out io.Writer, o tocontrollers.Options, execute bool) error {
	m, err := tocontrollers.Open(ctx, o)
	if err != nil {
		return err
	}
	defer m.Close()
	plan, err := m.Plan(ctx)
	if err == nil && execute {
		err = plan.CheckStopped()
	}
	if err != nil {
		fmt.Fprintln(out, "Nothing was changed.")
		return err
	}
	printItems(out, "Found:", plan.Found...)
	switch {
	case len(plan.Steps) == 0:
		fmt.Fprintln(out, "\nNothing is left to do for these brokers.")
	case !execute:
		printPlan(out, plan)
		return nil
	default:
		printItems(out, "\nDone:")
		plan, err = m.Execute(ctx, func(step tocontrollers.Step) { printItem(out, step.Text) })
		if err != nil {
			return &tool.ExitError{Code: 1, Err: fmt.Errorf("the plan was not finished: %w. It is safe to run the command again", err)}
		}
	}
	printItems(out, "\nNext steps:", plan.Next...)
	return nil
}

func printPlan(out io.Writer, plan *tocontrollers.Plan) {
	printItems(out, "\nPlan:")
	for _, step := range plan.Steps {
		printItem(out, step.Text)
	}
	first := ""
	if len(plan.Running) > 0 {
		first = "stop " + words.Named("broker", plan.Running) + ", leave ZooKeeper running, and "
	}
	fmt.Fprintf(out, "\nAll checks have passed, and nothing was changed. To do this, %srun the same command with --execute.\n",
		tool.Cell(first))
}

func printItems(out io.Writer, title string, items ...string) {
	fmt.Fprintln(out, title)
	for _, item := range items {
		printItem(out, item)
	}
}

func printItem(out io.Writer, text string) { fmt.Fprintf(out, "  - %s\n", tool.Cell(text)) }
