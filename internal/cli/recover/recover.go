// Package recover implements the command line of `gregor recover`. It prints the plan from package
// recovery, and executes the plan only with --execute.
package recover

import (
	"context"
	"errors"
	"fmt"
	"os"

	"gregor/internal/cli/client"
	"gregor/internal/cli/clusterdir"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
	"gregor/internal/node/recovery"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Command returns the command `gregor recover`.
func Command() tool.Command {
	return tool.Command{Name: "recover", Summary: "Bring a cluster back after voters, metadata or disks are lost for good.", Build: build}
}

type options struct {
	*tool.Flags
	connection *client.Connection

	config, override, from, prefer, withStrays, stopRetention, stopCompaction *tool.Flag
	export, removeSetAside                                                    *tool.Flag
	topic, partition                                                          *tool.Flag
	execute                                                                   *tool.Flag
}

func build(flags *tool.Flags) tool.Action {
	flags.About = "Takes the recovery steps that need an operator's decision. It prints what it has found, what it would do and what would be lost. It changes nothing without --execute.\n" +
		"With --config, on one stopped controller: builds the metadata anew, when most voters are lost, or the metadata is lost or too old. With ZooKeeper, on any broker while all are stopped. " +
		"On a broker whose directory is an older copy: accepts that copy.\n" +
		"With --bootstrap-server: elects leaders for partitions that wait for brokers or disks which will not come back."
	flags.Examples = []string{
		"gregor recover --config config/server.properties",
		"gregor recover --config config/broker.properties --export broker-2.export",
		"gregor recover --config config/controller.properties --from broker-2.export --from /mnt/broker-3/data --execute",
		"gregor recover --bootstrap-server localhost:9092 --topic orders --partition 0",
		"gregor recover --config config/server.properties --remove-set-aside",
	}
	// Collect positional arguments, so that they can be rejected instead of ignored. A stray path
	// may be meant for --from, and recovering without it could lose metadata.
	flags.TakesWords()
	o := &options{Flags: flags}
	o.config = o.String("config", "file", "The properties file of this node.")
	o.override = o.String("override", "key=value", "A setting that this node is started with besides its file.").Repeatable()
	o.from = o.String("from", "path",
		"One more source: a log directory of another node, a __cluster_metadata-0, a gregor-metadata.checkpoint, or a file of --export. Give all that still exist.").
		Repeatable()
	o.prefer = o.String("prefer", "copy", "Take the metadata from this copy instead of the best one. Write it as it is listed under Found.")
	o.withStrays = o.Switch("with-stray-logs", "Also serve the logs that brokers have set aside because the metadata did not name them.")
	o.stopRetention = o.Switch("stop-retention",
		"Set retention.ms=-1 and retention.bytes=-1 for all topics except the internal ones, in case the metadata has outdated settings.")
	o.stopCompaction = o.Switch("stop-compaction",
		"Set endless compaction lags for all topics that may be compacted, except the internal ones, in case the metadata has outdated settings.")
	o.export = o.String("export", "file",
		"Write what this stopped node knows to a new file, for --from on another machine. It changes nothing else.")
	o.removeSetAside = o.Switch("remove-set-aside", "Remove what this node has set aside. The node may run.")
	o.connection = client.NewConnection(flags)
	o.connection.NotWith(o.config, o.override, o.from, o.export, o.removeSetAside)
	o.topic = o.String("topic", "name", "With --bootstrap-server: only this topic.")
	o.partition = o.Int("partition", "number", "With --topic: only this partition.")
	o.execute = o.Switch("execute", "Do it. Without this option nothing is changed.")
	return o.run
}

func (o *options) check() error {
	bootstrap := o.connection.Bootstrap
	switch {
	case len(o.Rest) > 0:
		return tool.Usagef("%s follows no option; give each path its own --from", o.Rest[0])
	case !tool.ExactlyOne(o.config, bootstrap):
		return tool.Usagef("give either --config FILE or --bootstrap-server HOST:PORT")
	case o.partition.Seen() && !o.topic.Seen():
		return tool.Usagef("--partition needs --topic")
	case o.topic.Seen() && o.topic.Value() == "":
		return tool.Usagef("--topic needs the name of a topic")
	}
	for _, excluded := range [][]*tool.Flag{
		{bootstrap, o.override, o.from, o.prefer, o.withStrays, o.stopRetention, o.stopCompaction, o.export, o.removeSetAside},
		{o.config, o.connection.Config, o.topic},
		{o.export, o.from, o.prefer, o.withStrays, o.stopRetention, o.stopCompaction, o.removeSetAside},
		{o.removeSetAside, o.from, o.prefer, o.withStrays, o.stopRetention, o.stopCompaction},
	} {
		if err := tool.Exclude(excluded[0], excluded[1:]...); err != nil {
			return err
		}
	}
	return nil
}

func (o *options) run(ctx context.Context, io tool.IO) error {
	if err := o.check(); err != nil {
		return err
	}
	if o.connection.Bootstrap.Seen() {
		return o.elect(ctx, io)
	}
	node, err := o.node(io)
	if err != nil {
		return err
	}
	if o.export.Seen() {
		return recovery.ExportTo(node, o.export.Value(), io.Out)
	}
	var plan *recovery.Plan
	if o.removeSetAside.Seen() {
		plan, err = recovery.PrepareRemoval(node)
	} else {
		plan, err = recovery.Prepare(ctx, node)
	}
	return o.carryOut(ctx, io, plan, err)
}

func (o *options) node(io tool.IO) (recovery.Options, error) {
	node := recovery.Options{
		ConfigFile: o.config.Value(), From: o.from.Values(), Prefer: o.prefer.Value(), WithStrays: o.withStrays.Seen(),
		StopRetention: o.stopRetention.Seen(), StopCompaction: o.stopCompaction.Seen(),
	}
	node.HasOverrides = o.override.Seen()
	if err := clusterdir.Follow(node.ConfigFile, o.override.Values(), io.Err); err != nil {
		return node, err
	}
	props, err := config.ReadProperties(node.ConfigFile)
	if err != nil {
		return node, err
	}
	if err := config.Override(props, o.override.Values()); err != nil {
		return node, err
	}
	config.AddJava(props, jvm.Read(jvm.Broker, os.Getenv))
	node.Config, _, err = config.ParseBroker(props)
	return node, err
}

func (o *options) elect(ctx context.Context, io tool.IO) error {
	props, err := o.connection.Properties()
	if err != nil {
		return err
	}
	e := recovery.ElectionOptions{Topic: o.topic.Value()}
	if e.Bootstrap, err = client.ParseBootstrap(o.connection.Bootstrap.Value()); err != nil {
		return err
	}
	if o.partition.Seen() {
		e.Partition = new(int32(o.partition.Int()))
	}
	// The request asks about one broker's own replica, so send it to addr directly, bypassing the
	// client's routing.
	e.Ask = func(ctx context.Context, addr string, req kmsg.Request) (kmsg.Response, error) {
		c, err := client.New(io, addr, client.LimitEachWait(props))
		if err != nil {
			return nil, err
		}
		defer c.Close()
		return c.SeedBrokers()[0].Request(ctx, req)
	}
	plan, err := recovery.PrepareElections(ctx, e)
	return o.carryOut(ctx, io, plan, err)
}

// carryOut prints a recovery plan, and executes it if --execute was given. A non-nil refusal is the
// reason why the plan must not run. In that case nothing is changed.
func (o *options) carryOut(ctx context.Context, io tool.IO, plan *recovery.Plan, refusal error) error {
	plan.Print(io.Out)
	switch {
	case errors.Is(refusal, recovery.ErrNotNeeded) && (o.removeSetAside.Seen() || o.connection.Bootstrap.Seen()):
		fmt.Fprintf(io.Out, "Nothing was changed. There is %v.\n", refusal)
		return nil
	case refusal != nil:
		fmt.Fprintln(io.Out, "Nothing was changed.")
		return refusal
	case !o.execute.Seen():
		fmt.Fprintln(io.Out, "Nothing was changed. To do this, run the same command with --execute.")
		return nil
	}
	if err := plan.Execute(ctx, io.Out); err != nil {
		return &tool.ExitError{Code: 1, Err: fmt.Errorf("the plan was not finished: %w. It is safe to run the command again", err)}
	}
	return nil
}
