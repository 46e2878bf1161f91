package tool

import (
	"context"
	"fmt"
)

// Family returns a command whose first argument selects a subcommand from members. A member's name
// includes the family's name, as in "migrate check".
func Family(name, summary string, members func() []Command) Command {
	run := func(ctx context.Context, args []string, io IO) int { return runMember(ctx, name, members(), args, io) }
	return Command{Name: name, Summary: summary, Run: run, Members: members}
}

func runMember(ctx context.Context, family string, members []Command, args []string, io IO) int {
	out := io.Err
	code := 1
	if len(args) > 0 {
		for _, c := range members {
			if c.Name == family+" "+args[0] {
				return c.Exec(ctx, args[1:], io)
			}
		}
		if args[0] == "--help" || args[0] == "-h" {
			out = io.Out
			code = 0
		} else {
			fmt.Fprintf(out, "gregor %s has no command %q.\n", family, args[0])
		}
	}
	fmt.Fprint(out, "Usage: one of these commands. Each has --help.\n\n")
	for _, c := range members {
		fmt.Fprintf(out, "  gregor %-18s %s\n", c.Name, c.Summary)
	}
	return code
}
