package migrate

import (
	"context"
	"fmt"
	"slices"

	"gregor/internal/cli/migrate/znodes"
	"gregor/internal/cli/tool"
)

// subcommands have names like "migrate check".
func subcommands() []tool.Command {
	return []tool.Command{checkCommand(), runCommand(), znodes.Command()}
}

// Command is `gregor migrate`.
func Command() tool.Command {
	return tool.Command{Name: "migrate", Summary: "Move a running cluster from Apache Kafka to gregor, or back", Run: dispatch, Words: words}
}

func dispatch(ctx context.Context, args []string, io tool.IO) int {
	out, code := io.Err, 1
	if len(args) > 0 {
		for _, c := range subcommands() {
			if c.Name == "migrate "+args[0] {
				return c.Exec(ctx, args[1:], io)
			}
		}
		if args[0] == "--help" || args[0] == "-h" {
			out, code = io.Out, 0
		} else {
			fmt.Fprintf(out, "gregor migrate has no command %q.\n", args[0])
		}
	}
	fmt.Fprint(out, "Usage: one of these commands. Each has --help.\n\n")
	for _, c := range subcommands() {
		fmt.Fprintf(out, "  gregor %-18s %s\n", c.Name, c.Summary)
	}
	return code
}

// words are the commands and their options, for completion.
func words() (list []string) {
	for _, c := range subcommands() {
		list = append(list, c.Name[len("migrate "):])
		for _, f := range c.Flags().All() {
			list = append(list, "--"+f.Name())
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}
