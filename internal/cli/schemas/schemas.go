package schemas

import (
	"context"
	"errors"
	"fmt"
	"io"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	registry "gregor/internal/registry/client"
)

// Command returns the command `gregor schemas`.
func Command() tool.Command {
	return tool.Family("schemas", "List, show, register, check and delete the schemas of a registry.", commands)
}

func commands() []tool.Command {
	return []tool.Command{
		{Name: "schemas list", Summary: "List the subjects, or the versions of one", Build: buildList, NoArgs: true},
		{Name: "schemas show", Summary: "Print a schema", Build: buildShow},
		{Name: "schemas register", Summary: "Add a schema to a subject", Build: buildRegister},
		{Name: "schemas check", Summary: "Say whether a subject would take a schema", Build: buildCheck},
		{Name: "schemas delete", Summary: "Delete a subject or a version", Build: buildDelete},
		{Name: "schemas config", Summary: "Show or set the compatibility level", Build: buildConfig, NoArgs: true},
		{Name: "schemas mode", Summary: "Show or set the mode", Build: buildMode, NoArgs: true},
	}
}

// options contains the options that all subcommands share.
type options struct {
	flags   *tool.Flags
	subject *tool.Flag
	target  *client.RegistryTarget
}

func newOptions(f *tool.Flags, subjectHelp string) *options {
	o := &options{flags: f}
	o.subject = f.String("subject", "name", subjectHelp)
	o.target = client.NewRegistryTarget(f)
	f.Output()
	f.TakesWords()
	return o
}

// session holds the connection and the output of one invocation of a subcommand.
type session struct {
	tool.IO
	registry *registry.Client
	subject  string
}

func (o *options) action(do func(context.Context, *session) error) tool.Action {
	return func(ctx context.Context, streams tool.IO) error {
		if err := o.check(); err != nil {
			return err
		}
		c, err := o.target.Connect(streams.Err)
		if err != nil {
			return err
		}
		err = do(ctx, &session{streams, c, o.subject.Value()})
		switch {
		case err != nil && ctx.Err() != nil:
			return tool.Exit(tool.Interrupted)
		case registry.Code(err) != 0, errors.Is(err, registry.ErrUnavailable):
			return errors.New(client.ExplainRegistry(err))
		}
		return err
	}
}

// check rejects stray arguments and empty option values. Otherwise an unset variable in a script
// could apply a command to the whole registry instead of one subject.
func (o *options) check() error {
	if len(o.flags.Rest) > 0 {
		return tool.Usagef("%q belongs to no option, so nothing was done. Put each value after its option",
			tool.HideSecret(o.flags.Rest[0]))
	}
	for _, flag := range o.flags.All() {
		if flag.Seen() && flag.Arg != "" && flag.Value() == "" {
			return tool.Usagef("--%s is empty, so nothing was done", flag.Name())
		}
	}
	return nil
}

// changing returns the client for a request that changes the registry.
func (s *session) changing() *registry.Client {
	s.AnnounceOrigin()
	return s.registry
}

// say prints one line of text output. With --output json it prints nothing.
func (s *session) say(format string, args ...any) {
	if !s.JSONOnly {
		printLine(s.Out, format, args...)
	}
}

func printLine(w io.Writer, format string, args ...any) {
	fmt.Fprintln(w, tool.Cell(fmt.Sprintf(format, args...)))
}

func (s *session) printJSON(v any) error {
	if !s.JSONOnly {
		return nil
	}
	return tool.PrintJSON(s.Out, v)
}

// versionOf reads --version. It returns fallback only if the option is missing.
func versionOf(flag *tool.Flag, fallback int) (int, error) {
	if !flag.Seen() {
		return fallback, nil
	}
	version, err := registry.ParseVersion(flag.Value())
	if err != nil {
		return 0, tool.Usagef("--version: %v", err)
	}
	return version, nil
}
