package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/cli/runclass"
	"gregor/internal/cli/tool"

	"github.com/spf13/cobra"
)

// Execute runs the command named by argv[0] (kafka-topics, kafka-topics.sh) or by the first
// argument (topics), and returns its exit code. Each command parses its own options, as Kafka's
// tool does. Cobra provides only the top-level help, suggestions and completion.
func Execute(ctx context.Context, argv []string, io tool.IO, commands []tool.Command) int {
	if len(argv) > 0 {
		if _, ok := tool.Lookup(commands, argv[0]); !ok {
			for _, word := range argv[:min(2, len(argv))] {
				if text := whereIs(word); text != "" {
					fmt.Fprintln(io.Err, text)
					return 1
				}
			}
			argv = append([]string{"gregor"}, argv[1:]...) // The executable may have any name.
		}
		argv = runclass.Rewrite(argv)
		if c, ok := tool.Lookup(commands, argv[0]); ok {
			return run(ctx, c, argv[1:], io)
		}
		argv = profileAfterCommand(argv[1:], commands)
	}
	if len(argv) > 0 {
		if c, ok := tool.Lookup(commands, argv[0]); ok {
			return run(ctx, c, argv[1:], io)
		}
		// Ignore any arguments after --version, which cobra would reject.
		if argv[0] == "--version" || argv[0] == "-v" {
			fmt.Fprintln(io.Out, "gregor, with the tools and the protocol of Kafka", tool.KafkaVersion)
			return 0
		}
	}
	if len(argv) > 2 && argv[0] == cobra.ShellCompRequestCmd {
		last := len(argv) - 1
		argv = slices.Concat(argv[:1], withoutLeadingProfile(argv[1:last], commands), argv[last:])
	}
	root := newRoot(io, commands)
	root.SetArgs(argv)
	if err := root.ExecuteContext(ctx); err != nil {
		fmt.Fprintf(io.Err, "%s\nRun 'gregor --help' for the commands.\n", strings.TrimSpace(err.Error()))
		return 1
	}
	return 0
}

func newRoot(io tool.IO, commands []tool.Command) *cobra.Command {
	root := &cobra.Command{
		Use:           "gregor",
		Short:         "Apache Kafka's protocol, formats, tools and guarantees in one static binary.",
		Version:       tool.KafkaVersion,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetIn(io.In)
	root.SetOut(io.Out)
	root.SetErr(io.Err)
	setUsage(root)
	for _, c := range commands {
		command := &cobra.Command{
			Use:                c.Name,
			Short:              c.Summary,
			DisableFlagParsing: true,
			ValidArgsFunction: func(_ *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
				return choicesFor(root.Context(), io, c, args, word)
			},
			// Execute runs a command without cobra, unless an option comes before its name.
			RunE: func(*cobra.Command, []string) error {
				return fmt.Errorf("Nothing was done. Put the options after the command %s.", c.Name)
			},
		}
		if c.Script != "" {
			command.Aliases = []string{c.Script, c.Script + ".sh"}
		}
		command.SetHelpFunc(func(*cobra.Command, []string) { c.Exec(root.Context(), []string{"--help"}, io) })
		root.AddCommand(command)
	}
	root.CompletionOptions.DisableDefaultCmd = true
	root.AddCommand(newCompletion(root, commands))
	return root
}

// profileAfterCommand turns "--profile dev trash list" into "trash list --profile dev".
func profileAfterCommand(args []string, commands []tool.Command) []string {
	var option, rest []string
	switch {
	case len(args) > 2 && args[0] == "--profile":
		option, rest = args[:2], args[2:]
	case len(args) > 1 && strings.HasPrefix(args[0], "--profile="):
		option, rest = args[:1], args[1:]
	default:
		return args
	}
	switch c, _ := tool.Lookup(commands, rest[0]); {
	case c.Build != nil:
		return slices.Concat(rest[:1], option, rest[1:])
	case c.Members != nil && len(rest) > 1:
		return slices.Concat(rest[:2], option, rest[2:])
	}
	return args
}

// withoutLeadingProfile takes the words before the one that is being completed. If they begin with
// --profile, which cobra does not know, it returns other words that have the same choices.
func withoutLeadingProfile(typed []string, commands []tool.Command) []string {
	typed = profileAfterCommand(typed, commands)
	switch {
	case typed[0] != "--profile":
		return typed
	case len(typed) == 1:
		return []string{"profile", "use"}
	}
	return typed[2:]
}

// setUsage makes root list its commands in groups. It makes the usage of cobra's own commands say
// "--help", where pflag would write "--help[=true|false]".
func setUsage(root *cobra.Command) {
	usage := root.UsageFunc()
	root.SetUsageFunc(func(c *cobra.Command) error {
		if c == root {
			printUsage(c.OutOrStderr(), c.Commands())
			return nil
		}
		if flag := c.Flags().Lookup("help"); flag != nil {
			flag.Value = switchValue{flag.Value}
		}
		return usage(c)
	})
}

// switchValue wraps a flag's value to hide its IsBoolFlag method. If pflag saw that method, it
// would print "[=true|false]" in the usage.
type switchValue struct{ flagValue }

type flagValue interface {
	String() string
	Set(string) error
	Type() string
}
