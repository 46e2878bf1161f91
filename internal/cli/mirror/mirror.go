package mirror

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/admin/balance/report"
	"gregor/internal/base/selection"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/config/jvm"
	"gregor/internal/metadata"
	"gregor/internal/mirror/operate"
	"gregor/internal/mirror/source"
)

// Command returns the command `gregor mirror`.
func Command() tool.Command {
	return tool.Family("mirror", "Follow another cluster with the same offsets, and take over from it", func() []tool.Command {
		return []tool.Command{
			{Name: "mirror create", Summary: "Begin to follow topics of another cluster", Build: buildCreate},
			{Name: "mirror status", Summary: "Show the mirrors, their lag and their errors", Build: buildStatus, NeedsOnlyCluster: true},
			{Name: "mirror update", Summary: "Change the rate limit, the login, the topics or the groups", Build: buildUpdate},
			{Name: "mirror pause", Summary: "Stop copying, and keep the topics read-only", Build: buildPause},
			{Name: "mirror resume", Summary: "Go on copying", Build: buildResume},
			{Name: "mirror promote", Summary: "Copy the last records and offsets, then open the topics", Build: buildPromote},
			{Name: "mirror failover", Summary: "Open the topics as they are, without the source", Build: buildFailover},
			{Name: "mirror reverse", Summary: "Let the former source follow the cluster that took over", Build: buildReverse},
			{Name: "mirror delete", Summary: "Remove a mirror and its secrets, and keep its topics", Build: buildDelete},
		}
	})
}

// step is what a subcommand does to the mirror that the command line names.
type step func(ctx context.Context, o *operate.Operator, name string) error

// newConnection declares the options that lead to the target.
func newConnection(f *tool.Flags) *client.Connection {
	connection := client.NewConnection(f)
	connection.Bootstrap.Required()
	f.TakesWords()
	return connection
}

// operateOn connects to the target, and calls do.
func operateOn(ctx context.Context, connection *client.Connection, streams tool.IO, do func(*operate.Operator) error) error {
	kafka, hangUp, err := connection.DialForLong(ctx, streams)
	if err != nil {
		return err
	}
	defer hangUp()
	if err := do(&operate.Operator{Client: connect.Through(kafka), Out: streams.Out}); err != nil {
		return tool.OrInterrupted(ctx, err)
	}
	return nil
}

// forOneMirror returns the action of a subcommand that takes the name of a mirror. prepare reads
// the other options, before there is a connection.
func forOneMirror(f *tool.Flags, prepare func(tool.IO) (step, error)) tool.Action {
	connection := newConnection(f)
	f.Arguments = "NAME"
	if f.Lookup("execute") == nil {
		f.Switch("execute", "Not needed: this command loses nothing, so it acts at once.")
	}
	return func(ctx context.Context, streams tool.IO) error {
		if len(f.Rest) == 0 {
			return tool.Usagef("the name of the mirror is missing; gregor mirror status lists the mirrors")
		}
		if err := checkWords(f); err != nil {
			return err
		}
		do, err := prepare(streams)
		if err != nil {
			return err
		}
		return operateOn(ctx, connection, streams, func(o *operate.Operator) error { return do(ctx, o, f.Rest[0]) })
	}
}

// checkWords accepts no word, or the name of a mirror.
func checkWords(f *tool.Flags) error {
	if len(f.Rest) > 1 {
		return tool.Usagef("%q is one word too many, so nothing was done. Name one mirror, and put expressions in quotes",
			tool.HideSecret(f.Rest[1]))
	}
	for _, name := range f.Rest {
		if err := metadata.CheckMirrorName(name); err != nil {
			return tool.Usagef("%v", err)
		}
	}
	return nil
}

// definition has the options that say what a mirror copies, and from where.
type definition struct{ source, sourceConfig, topics, groups, noGroups, noACLs, rate *tool.Flag }

func newDefinition(f *tool.Flags) *definition {
	return &definition{
		source: f.String("source", "host:port,...", "The cluster to follow, as the brokers of this cluster reach it."),
		sourceConfig: f.String("source-config", "file",
			"The properties of a client of the source, with its login and its certificates. The brokers store what they need of it."),
		topics:   f.Topics("The topics to copy, also future ones."),
		groups:   f.Groups("Copy the offsets of only these groups. A new mirror otherwise copies those of all groups."),
		noGroups: f.Switch("no-groups", "Copy the offsets of no group. Consumers then do not go on where they were."),
		noACLs:   f.Switch("no-acls", "Copy although this cluster lets users read the copies whom the source may refuse."),
		rate: f.String("rate", "rate",
			"The bytes per second that each broker may fetch from the source: 50000000, 50MB, 50MiB, or "+report.NoThrottle+"."),
	}
}

// read returns what the command line sets.
func (d *definition) read(streams tool.IO) (c operate.Change, _ error) {
	topics, err := d.topics.Selection()
	groups, groupsErr := d.groups.Selection()
	if err := cmp.Or(err, groupsErr); err != nil {
		return c, err
	}
	if text := topics.String(); text != "" {
		c.Topics = &text
	}
	switch text := groups.String(); {
	case text != "" && d.noGroups.Seen():
		return c, tool.Usagef("Option no-groups cannot be used with --groups or --exclude-groups")
	case text != "":
		c.Groups = &text
	case d.noGroups.Seen():
		c.Groups = new(selection.None)
	}
	if d.source.Seen() {
		addresses, err := client.ParseAddresses(d.source)
		if err != nil {
			return c, err
		}
		list := strings.Join(addresses, ",")
		c.Source = &list
	}
	if d.rate.Seen() {
		rate, err := report.ParseThrottle(d.rate.Value())
		if err != nil {
			return c, tool.Usagef("Option rate: %v", err)
		}
		c.Rate = &rate
	}
	if !d.sourceConfig.Seen() {
		return c, nil
	}
	props, notes, err := source.Portable(d.sourceConfig.Value(), jvm.Read(jvm.Tool, os.Getenv))
	for _, note := range notes {
		fmt.Fprintln(streams.Err, note)
	}
	c.Client = props
	return c, err
}

func buildCreate(f *tool.Flags) tool.Action {
	f.About = "Lets this cluster follow topics of another cluster, with the same offsets, and with the positions of their groups. " +
		"The copies are read-only until a promotion or a failover. The source is never changed. " +
		"The command fails if the brokers cannot read the source."
	f.Examples = []string{
		"gregor mirror create dr --bootstrap-server new:9092 --source old:9092 --topics '.*' --exclude 'debug-.*'",
		"gregor mirror create move --bootstrap-server new:9092 --source cloud:9092 --source-config cloud.properties --topics 'orders.*'",
	}
	d := newDefinition(f)
	d.source.Required()
	d.topics.Required()
	return forOneMirror(f, func(streams tool.IO) (step, error) {
		c, err := d.read(streams)
		return func(ctx context.Context, o *operate.Operator, name string) error {
			o.NoACLs = d.noACLs.Seen()
			return o.Create(ctx, c.Define(name))
		}, err
	})
}

func buildUpdate(f *tool.Flags) tool.Action {
	f.About = "Changes a mirror while it runs. What is not given stays as it is. --exclude adds to the topics that are left out, and " +
		"replaces them if --topics is given too. A topic that no longer matches stays mirrored."
	f.Examples = []string{
		"gregor mirror update dr --bootstrap-server new:9092 --rate 20MB",
		"gregor mirror update dr --bootstrap-server new:9092 --source-config new-password.properties",
	}
	d := newDefinition(f)
	return forOneMirror(f, func(streams tool.IO) (step, error) {
		c, err := d.read(streams)
		if err == nil && c.IsEmpty() {
			err = tool.Usagef("there is nothing to change; give --rate, --source, --source-config, --topics, --exclude or --groups")
		}
		return func(ctx context.Context, o *operate.Operator, name string) error {
			o.NoACLs = d.noACLs.Seen()
			return o.Update(ctx, name, c)
		}, err
	})
}

func buildReverse(f *tool.Flags) tool.Action {
	f.About = "Is sent to the former source, and lets it follow the cluster that has taken over. Records that only the former source " +
		"has are counted and set aside; the rest is not copied again. The topics and groups default to those of the former mirror. " +
		"To fail back, promote the mirror at the former source."
	f.Examples = []string{"gregor mirror reverse dr --bootstrap-server old:9092 --source new:9092 --execute"}
	d := newDefinition(f)
	d.source.Required()
	execute := newExecute(f)
	return forOneMirror(f, func(streams tool.IO) (step, error) {
		c, err := d.read(streams)
		return func(ctx context.Context, o *operate.Operator, name string) error {
			o.NoACLs = d.noACLs.Seen()
			return o.Reverse(ctx, c.Define(name), execute.Seen())
		}, err
	})
}

func newExecute(f *tool.Flags) *tool.Flag {
	return f.Switch("execute", "Carry the plan out. Without this option the command only prints it. After an interruption, run it again.")
}

func buildPromote(f *tool.Flags) tool.Action {
	f.About = "Copies the last records and offsets, and then opens the topics for clients. Stop the clients of the source first. " +
		"The command refuses if the source is unreachable, still grows or has open transactions, or if a partition has an error."
	f.Examples = []string{"gregor mirror promote move --bootstrap-server new:9092 --execute"}
	return buildTakeover(f, (*operate.Operator).Promote)
}

func buildFailover(f *tool.Flags) tool.Action {
	f.About = "Opens the topics as they are, without the source, and prints the last known lag. Open transactions are aborted."
	f.Examples = []string{"gregor mirror failover dr --bootstrap-server new:9092 --execute"}
	return buildTakeover(f, (*operate.Operator).Failover)
}

func buildTakeover(f *tool.Flags, takeOver func(*operate.Operator, context.Context, operate.Takeover) error) tool.Action {
	topics := f.Topics("Open only these topics. The mirror goes on with the others.")
	execute := newExecute(f)
	return forOneMirror(f, func(tool.IO) (step, error) {
		selected, err := topics.Selection()
		return func(ctx context.Context, o *operate.Operator, name string) error {
			return takeOver(o, ctx, operate.Takeover{Mirror: name, Topics: selected.String(), Execute: execute.Seen()})
		}, err
	})
}

func buildPause(f *tool.Flags) tool.Action {
	f.About = "Stops copying. The topics stay read-only. The source's retention goes on, so resume before it deletes what is missing here."
	f.Examples = []string{"gregor mirror pause dr --bootstrap-server new:9092"}
	return buildPlain(f, (*operate.Operator).Pause)
}

func buildResume(f *tool.Flags) tool.Action {
	f.About = "Goes on copying after a pause, or after a promotion that was interrupted before it opened the topics."
	f.Examples = []string{"gregor mirror resume dr --bootstrap-server new:9092"}
	return buildPlain(f, (*operate.Operator).Resume)
}

func buildDelete(f *tool.Flags) tool.Action {
	f.About = "Removes a mirror and its secrets, and never a topic. The command refuses while a topic of the mirror is not open."
	f.Examples = []string{"gregor mirror delete move --bootstrap-server new:9092"}
	return buildPlain(f, (*operate.Operator).Delete)
}

// buildPlain builds a subcommand without options of its own.
func buildPlain(f *tool.Flags, do func(*operate.Operator, context.Context, string) error) tool.Action {
	return forOneMirror(f, func(tool.IO) (step, error) {
		return func(ctx context.Context, o *operate.Operator, name string) error { return do(o, ctx, name) }, nil
	})
}
