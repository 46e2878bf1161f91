package tool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
)

// KafkaVersion is the release of Apache Kafka that the tools emulate. --version prints it.
const KafkaVersion = "4.4.0"

// IO is where a tool reads and writes.
type IO struct {
	In       io.Reader
	Out, Err io.Writer
	// Env returns the variables that lead to the user's cluster and profiles. Without it there are
	// none, so a test that calls a tool never sees those of the developer.
	Env func(name string) string

	JSONOnly bool // Out gets JSON and nothing else
	// DryRun means that the tool must change nothing. Its clients refuse to send modifying
	// requests.
	DryRun bool

	announce func()
}

// Failures returns the stream for errors from the cluster. As in Kafka's tools that is standard
// output, unless standard output is reserved for JSON.
func (i IO) Failures() io.Writer {
	if i.JSONOnly {
		return i.Err
	}
	return i.Out
}

// Action runs a tool after its flags have been parsed. [Report] converts its error to a message and
// an exit code.
type Action func(ctx context.Context, io IO) error

// Command is one tool.
type Command struct {
	Name    string // as in `gregor topics`
	Script  string // as in `kafka-topics.sh`, without .sh; "" if Kafka has no such script
	Summary string // one line, for the list of commands
	// NoSuffix is set for Confluent's scripts, whose file names do not end in .sh.
	NoSuffix bool

	// Build declares the command's flags, and returns its action. Build is nil if Run is set.
	Build func(f *Flags) Action
	// Raw is for tools that print the data of records. Their control characters are escaped only on
	// a terminal.
	Raw bool
	// NoArgs lets the command run without arguments. Other commands print their help in that case,
	// as Kafka's tools do.
	NoArgs bool
	// NeedsOnlyCluster is like NoArgs, but applies only if the environment names a cluster.
	NeedsOnlyCluster bool
	// Run replaces Build for a command that parses its own arguments. Words returns the options of
	// such a command, for shell completion.
	Run   Runner
	Words func() []string
	// Members returns the subcommands of such a command, if its first argument selects one.
	Members func() []Command
}

// ScriptFile returns the name of the script's file.
func (c Command) ScriptFile() string {
	if c.NoSuffix {
		return c.Script
	}
	return c.Script + ".sh"
}

// Flags returns the command's flag definitions, or nil if the command parses its own arguments.
func (c Command) Flags() *Flags {
	if c.Build == nil {
		return nil
	}
	f := newFlags(c)
	c.Build(f)
	return f
}

// Exec runs the command and returns its exit code.
func (c Command) Exec(ctx context.Context, args []string, io IO) int {
	if c.Build == nil {
		if refusesDryRun(args, io) {
			return 1
		}
		return c.Run(ctx, args, io)
	}
	return CheckingOutput(c.runAction)(ctx, args, io)
}

// runAction parses the arguments of a command with Build, and runs its action.
func (c Command) runAction(ctx context.Context, args []string, io IO) int {
	protect := Escaping
	if c.Raw {
		protect = ForData
	}
	io.Out, io.Err = protect(io.Out), protect(io.Err)
	f := newFlags(c)
	action := c.Build(f)
	err := f.parse(args)
	needsArgs := len(args) == 0 && !c.NoArgs
	if err == nil && (!needsArgs || c.NeedsOnlyCluster) {
		io, err = f.fill(io)
	}
	if err == nil && needsArgs && !io.HasOrigin() {
		f.PrintHelp(io.Err)
		return 1
	}
	if err := cmp.Or(err, f.checkRequired(), f.checkDryRun(args)); err != nil {
		return Report(err, f, io)
	}
	for _, warning := range f.warnings() {
		fmt.Fprintln(io.Err, warning)
	}
	io.JSONOnly = f.JSON()
	io.DryRun = f.isDryRun()
	if execute := f.Lookup("execute"); execute != nil && execute.Seen() {
		io.AnnounceOrigin()
	}
	err = action(ctx, io)
	code := Report(err, f, io)
	// The command may have failed because the user has forgotten which cluster it goes to.
	if code == 1 && !errors.As(err, new(*UsageError)) {
		io.AnnounceOrigin()
	}
	return code
}

// Lookup finds the command that a word names: `topics`, `kafka-topics`, `/path/kafka-topics.sh`.
func Lookup(commands []Command, word string) (Command, bool) {
	word = strings.TrimSuffix(strings.TrimSuffix(filepath.Base(word), ".exe"), ".sh")
	i := slices.IndexFunc(commands, func(c Command) bool {
		return word != "" && (c.Name == word || c.Script == word)
	})
	if i < 0 {
		return Command{}, false
	}
	return commands[i], true
}

// Report prints the message for an action's error, and returns the exit code.
func Report(err error, f *Flags, io IO) int {
	var usage *UsageError
	var exit *ExitError
	switch {
	case err == nil:
		return 0
	case errors.Is(err, ErrHelp):
		f.PrintHelp(io.Out)
		return 0
	case errors.Is(err, ErrVersion):
		fmt.Fprintln(io.Out, KafkaVersion)
		return 0
	case errors.As(err, &usage):
		fmt.Fprintln(io.Err, usage.Message)
		f.PrintUsage(io.Err)
		return 1
	case errors.As(err, &exit):
		if exit.Err != nil {
			fmt.Fprintln(io.Err, Explain(exit.Err))
		}
		return exit.Code
	}
	fmt.Fprintln(io.Err, Explain(err))
	return 1
}
