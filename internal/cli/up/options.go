package up

import (
	"cmp"
	"context"
	"slices"

	"gregor/internal/base/words"
	"gregor/internal/cli/clusterdir"
	"gregor/internal/cli/server"
	"gregor/internal/cli/tool"
)

// Command returns the command `gregor up`. Before the broker starts, the command calls serve to
// apply process-wide settings, such as the tuning of the garbage collector.
func Command(serve func()) tool.Command {
	return tool.Command{
		Name: "up", Summary: "Start a broker on localhost:9092 with its data in ./data: the shortest way to try it.",
		Run:   func(ctx context.Context, args []string, io tool.IO) int { return run(ctx, args, io, serve) },
		Words: func() []string { return newOptions().words() },
	}
}

// options are the options of up.
type options struct {
	*tool.Flags
	data, port, brokers, level, secure, tiered, registry, topic, file, override *tool.Flag
}

func newOptions() *options {
	f := &options{Flags: tool.NewFlags("up", "Start a broker, or a cluster of several, on localhost. Ctrl-C ends it.")}
	f.data = f.String("data", "DIR", "Where to keep the data. Created if it does not exist.").Default(server.DefaultUpData)
	f.port = f.Int("port", "N", "The port to listen at on localhost; 0 takes a free one.").Default("9092")
	f.brokers = f.Int("brokers", "N",
		"How many brokers. Each is a process of its own. They listen on --port and the ports after it.").Default("1")
	f.secure = f.Switch("secure",
		"Turn on TLS, logins and ACLs. The first start creates certificates and a user in the subdirectory secure of --data.")
	f.tiered = f.Switch("tiered", "Turn tiered storage on. The remote store is a directory with the name of --data and the suffix "+
		clusterdir.StoreSuffix+".")
	f.registry = f.String("registry-port", "N",
		"The port of the schema registry; 0 takes a free one, and off turns the registry off. The default is --port minus "+
			"1011, which is 8081 for 9092, or a free port if that one is busy.")
	f.level = f.String("log-level", "LEVEL", "What to log on standard error: TRACE, DEBUG, INFO, WARN or ERROR.").Default("WARN")
	f.topic = f.String("topic", "NAME[:PARTITIONS]", "Create this topic unless it exists. May be repeated.").Repeatable()
	f.file = f.String("file", "FILE", "Make the cluster match this file of gregor apply. It removes nothing.")
	f.override = f.String("override", "KEY=VALUE", "A setting of the brokers, for this start only. Settings of retention and "+
		"compaction last until another --override replaces them. May be repeated.").Repeatable()
	f.Examples = []string{
		"gregor up", "gregor up --data /tmp/k --port 19092",
		"gregor up --brokers 3", "gregor up --brokers 3 --secure", "gregor up --tiered",
		"gregor up --topic orders:3 --override auto.create.topics.enable=false", "gregor up --file cluster.yaml",
	}
	return f
}

// commandWith returns the user's command line with some options replaced, for use in advice.
// changes alternates option names and values; the value of a switch is "".
func (f *options) commandWith(changes ...string) string {
	changed := map[string]string{}
	for pair := range slices.Chunk(changes, 2) {
		changed[pair[0]] = pair[1]
	}
	args := []string{"up"}
	for _, flag := range []*tool.Flag{f.secure, f.tiered, f.brokers, f.port, f.registry, f.level, f.data, f.file} {
		value, isChanged := changed[flag.Names[0]]
		if !isChanged && !flag.Seen() {
			continue
		}
		args = append(args, "--"+flag.Names[0])
		if flag != f.secure && flag != f.tiered {
			args = append(args, words.Path(cmp.Or(value, flag.Value())))
		}
	}
	for _, flag := range []*tool.Flag{f.topic, f.override} {
		for _, value := range flag.Values() {
			args = append(args, "--"+flag.Name(), tool.HideSecret(value))
		}
	}
	return "gregor " + words.Command(args...)
}

// words returns the option names for shell completion.
func (f *options) words() (options []string) {
	for _, flag := range f.All() {
		options = append(options, "--"+flag.Names[0])
	}
	return options
}
