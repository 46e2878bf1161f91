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
	confirmRetention, export, removeSetAside                                  *tool.Flag
	topic, partition                                                          *tool.Flag
	execute                                                                   *tool.Flag
}

func build(flags *tool.Flags) tool.Action {
	flags.About = "Brings a cluster back after data is lost for good. It prints what it has found, what it would do and what would be lost.\n" +
		"It changes nothing without --execute. The exit code is 1 if it refuses or fails. It has these uses:\n" +
		"- With --config on one stopped controller, it rebuilds the metadata. Use this if half or more of the voters are " +
		"lost, or if the metadata is lost or too old. With ZooKeeper, run it on any broker while all brokers are stopped.\n" +
		"- With --config on a stopped broker whose directory is an older copy, it accepts that copy, so that the broker starts.\n" +
		"- With --bootstrap-server, it elects leaders for partitions that wait for brokers or disks which will not come back.\n" +
		"- With --config and --remove-set-aside, it frees the disk space of data that the node keeps but does not serve."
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
	o.config = o.String("config", "file",
		"The properties file of the node on this machine. The node's own directories are always read. Run the command as "+
			"the node's user, because it creates files there.")
	o.override = o.String("override", "key=value",
		"A setting that this node gets with --override when it starts. Give the same ones here.").Repeatable()
	o.from = o.String("from", "path",
		"A further source of metadata: a file that --export has written, a log directory of another node or a backup of "+
			"one, a directory __cluster_metadata-0, or a file gregor-metadata.checkpoint. Give all sources that still exist, "+
			"because a broker that is left out sets aside the topics that only it knows.").
		Repeatable()
	o.prefer = o.String("prefer", "copy",
		"Take the metadata from this copy, and not from the one that the command would choose. Write its name as the "+
			"output lists it under Found.")
	o.withStrays = o.Switch("with-stray-logs",
		"Also bring back stray logs: partitions that brokers have set aside because the metadata did not name them, for "+
			"example after an earlier recovery.")
	o.confirmRetention = o.Switch("confirm-retention",
		"Let topics delete and compact records by the settings in the copy of the metadata, although that copy may be old. "+
			"Without this option, retention and compaction then stay off until you set them again.")
	o.stopRetention = o.Switch("stop-retention", "Turn off the retention of topics even if the copy seems current.")
	o.stopCompaction = o.Switch("stop-compaction", "Turn off the compaction of topics even if the copy seems current.")
	o.export = o.String("export", "file",
		"Write what this stopped node knows of the metadata and its partitions to a new file, for --from on another "+
			"machine. It changes nothing else. The file contains the users' credentials, so keep it private.")
	o.removeSetAside = o.Switch("remove-set-aside",
		"List the data that this node keeps on disk but does not serve, with its size and the reason, and remove it with "+
			"--execute. Data that a recovery may still need is kept. The node may be running.")
	o.connection = client.NewConnection(flags)
	o.connection.NotWith(o.config, o.override, o.from, o.export, o.removeSetAside)
	o.topic = o.Topics("With --bootstrap-server: elect leaders only for the partitions of these topics.")
	o.partition = o.Int("partition", "number", "With --topic: only this partition.")
	o.execute = o.Switch("execute",
		"Carry the plan out, and accept the losses that it lists. Without this option nothing is changed. If the command "+
			"is interrupted, run it again.")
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
	}
	for _, excluded := range [][]*tool.Flag{
		{bootstrap, o.override, o.from, o.prefer, o.withStrays, o.stopRetention, o.stopCompaction, o.export, o.removeSetAside},
		{o.config, o.connection.Config, o.topic, o.Lookup("exclude")},
		{o.confirmRetention, bootstrap, o.stopRetention, o.stopCompaction, o.export, o.removeSetAside},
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
		StopRetention: o.stopRetention.Seen(), StopCompaction: o.stopCompaction.Seen(), ConfirmRetention: o.confirmRetention.Seen(),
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
	selected, err := o.topic.Selection()
	if err != nil {
		return err
	}
	e := recovery.ElectionOptions{Topic: selected.String()}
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
