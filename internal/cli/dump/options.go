// Package dump has the commands gregor dump and gregor load. It handles their options, files and
// output; admin/records/dump does the work.
package dump

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/admin/records/dump"
	"gregor/internal/admin/records/scan"
	"gregor/internal/admin/records/stored"
	"gregor/internal/cli/client"
	"gregor/internal/cli/screen"
	"gregor/internal/cli/tool"
)

// defaultPatience is how long failing requests are repeated, unless default.api.timeout.ms is set.
const defaultPatience = 2 * time.Minute

// options contains the options that both commands have.
type options struct {
	command         string
	flags           *tool.Flags
	target          *client.Target
	file, noSchemas *tool.Flag
}

func newOptions(f *tool.Flags, command, fileHelp, noSchemasHelp string) options {
	f.TakesTopic()
	return options{
		command: command, flags: f, file: f.String("file", "file", fileHelp).Required(), target: client.NewTarget(f),
		noSchemas: f.Switch("no-schemas", noSchemasHelp),
	}
}

// resolve checks the command line, and returns the cluster that it names.
func (o options) resolve() (*client.Destination, error) {
	if _, err := o.flags.Topic(); err != nil {
		return nil, err
	}
	if o.file.Value() == "" || o.file.Value() == "-" {
		return nil, tool.Usagef("--file needs the name of a file. " +
			"A pipe cannot be used, because a dump is checked as a whole before it is loaded")
	}
	return o.target.Resolve()
}

// connect returns the topic of the command line, and a function that closes the connections.
func (o options) connect(ctx context.Context, streams tool.IO, d *client.Destination, p *screen.Progress) (dump.Topic, func(), error) {
	patience, err := client.Duration(d.Props, "default.api.timeout.ms", defaultPatience)
	t := dump.Topic{Name: o.flags.Rest[0], NoSchemas: o.noSchemas.Seen(), Patience: patience, Reporter: p}
	if err == nil && !t.NoSchemas {
		t.Registry, err = d.Registry(streams.Err)
	}
	if err != nil {
		return t, nil, err
	}
	kafka, hangUp, err := d.Dial(ctx, streams, o.command)
	if err != nil {
		return t, nil, err
	}
	t.Cluster = scan.Through(kafka)
	if o.command == "dump" && !t.NoSchemas { // A load must be able to register schemas.
		t.Registry, err = d.OrStored(ctx, t.Registry, kafka, t.Name, patience)
	}
	if err != nil && !errors.Is(err, stored.ErrDenied) {
		hangUp()
		return t, nil, err
	}
	if d.IsDefault {
		t.ForgetAbsentRegistry(ctx)
	}
	return t, hangUp, nil
}

// fail prints why the dump or the load has ended, and returns the error that sets the exit code.
func fail(ctx context.Context, streams tool.IO, work string, err error) error {
	if ctx.Err() != nil {
		fmt.Fprintf(streams.Err, "The %s was interrupted.\n", work)
		return tool.Exit(tool.Interrupted)
	}
	fmt.Fprintf(streams.Err, "The %s failed: %s\n", work, tool.Explain(err))
	return tool.Exit(1)
}
