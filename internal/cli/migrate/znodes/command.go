package znodes

import (
	"context"
	"fmt"
	"io"
	"time"

	"gregor/internal/cli/server"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/node/controlplane"
)

// Command returns the command `gregor migrate zookeeper`.
func Command() tool.Command {
	return tool.Command{
		Name:    "migrate zookeeper",
		Summary: "Check a cluster of Apache Kafka 3 on ZooKeeper, and take it over",
		Build:   build,
	}
}

func build(f *tool.Flags) tool.Action {
	f.About = "Checks whether gregor can take over a cluster of Apache Kafka 3 on ZooKeeper. Without --execute it changes nothing.\n" +
		"With --execute it migrates the cluster, and says when to stop the brokers of Apache Kafka. After Ctrl-C, the same\n" +
		"command continues."
	f.Examples = []string{
		"gregor migrate zookeeper --config server.properties",
		"gregor migrate zookeeper --config server.properties --execute",
		"gregor migrate zookeeper --config server.properties --rollback",
	}
	file := f.String("config", "file", "The properties file of the broker on this machine. It says how to connect to ZooKeeper.")
	overrides := f.String("override", "property=value", "Set a property, as with kafka-server-start.").Repeatable()
	execute := f.Switch("execute", "Migrate. Without it the cluster is only checked.")
	rollback := f.Switch("rollback", "Undo the steps so far. Possible until the metadata is imported.")
	timeout := f.Int("stop-timeout-ms",
		"ms", "How long to wait for the brokers of Apache Kafka to stop. They have no controller meanwhile.").Default("300000")
	return func(ctx context.Context, io tool.IO) error {
		if err := tool.Require(file); err != nil {
			return err
		}
		if err := tool.Exclude(execute, rollback); err != nil {
			return err
		}
		r := &run{out: io.Out, file: file.Value(), stopTimeout: time.Duration(timeout.Int()) * time.Millisecond}
		if r.stopTimeout <= 0 {
			return tool.Usagef("--stop-timeout-ms must be above 0")
		}
		if err := r.open(ctx, overrides.Values()); err != nil {
			return err
		}
		defer r.m.Close()
		st, err := r.m.State(ctx)
		switch {
		case err != nil:
			return err
		case st.ClusterID == "":
			return fmt.Errorf("there is no cluster in ZooKeeper at %s; correct zookeeper.connect, with its path",
				r.settings.ZooKeeper().Connect)
		case rollback.Seen():
			return r.rollback(ctx)
		case st.Phase == zk.PhaseDone:
			r.say("Cluster %s already belongs to gregor. Start those of gregor's brokers that do not run.", st.ClusterID)
			return nil
		case st.Phase != zk.PhaseNone:
			r.say("A migration has begun (%s). --execute continues it, and --rollback undoes it.", st.Phase)
		}
		if execute.Seen() {
			return r.execute(ctx, st.ClusterID)
		}
		if _, err = r.check(ctx, st.ClusterID); err == nil {
			r.say("The cluster can be migrated. Nothing was changed. To begin, add --execute.")
		}
		return err
	}
}

// run holds the state of one invocation of the command.
type run struct {
	out         io.Writer
	file        string
	stopTimeout time.Duration
	settings    *config.Values
	warnings    []config.Warning
	m           *zk.Migration
	noted       map[string]bool
}

func (r *run) say(format string, args ...any) { fmt.Fprintf(r.out, format+"\n", args...) }

// open connects to ZooKeeper as the broker would.
func (r *run) open(ctx context.Context, overrides []string) error {
	props, err := server.Properties(r.file, overrides)
	if err != nil {
		return err
	}
	if r.settings, r.warnings, err = config.ParseBroker(props); err != nil {
		return fmt.Errorf("gregor would not start with %s: %w", r.file, err)
	}
	if !r.settings.OnZooKeeper() {
		return fmt.Errorf("%s has no zookeeper.connect; for a cluster with controllers see gregor migrate --help", r.file)
	}
	o, err := controlplane.ZooKeeperOptions(r.settings, nil)
	if err == nil {
		r.m, err = zk.OpenMigration(ctx, o)
	}
	return err
}
