package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/base/words"
	"gregor/internal/cli/clusterdir"
	"gregor/internal/cli/process"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
	"gregor/internal/node"
)

// shutdownTimeout is how long a broker that shuts down may take to send its last replies.
const shutdownTimeout = 5 * time.Second

func runServerStart(ctx context.Context, args []string, io tool.IO, serve func()) int {
	f, err := parseServerStart(args)
	if err == nil {
		err = f.log.readEnvironment()
	}
	if err != nil {
		return notStarted(err, serverStartUsage, io)
	}
	if err := clusterdir.Follow(f.file, f.overrides, io.Err); err != nil {
		fmt.Fprintln(io.Err, "server-start:", err)
		return 1
	}
	props, pathWarnings, err := serverProperties(f)
	if err != nil {
		fmt.Fprintln(io.Err, "server-start:", err)
		return 1
	}
	if f.hasZooKeepersFile(props) {
		fmt.Fprintf(io.Err, "server-start: %s has the settings of a ZooKeeper server, and not of a broker. To start ZooKeeper: %s %s\n",
			f.file, tool.ScriptPath("zookeeper-server-start.sh"), words.Command(f.file))
		return 1
	}
	values, warnings, err := config.ParseBroker(props)
	if err != nil {
		fmt.Fprintf(io.Err, "server-start: %s: %v\n", f.origin(err), err)
		for _, w := range pathWarnings { // A mangled path may have caused the error.
			fmt.Fprintf(io.Err, "server-start: %s: %s\n", f.file, w.Message)
		}
		return 1
	}
	if f.daemon {
		return process.StartDaemon(ctx, "server-start", nodeLogName(values, f.file), args, io)
	}
	b := broker{
		command:  "server-start",
		values:   values,
		log:      f.log,
		warnings: append(pathWarnings, warnings...),
		warning:  advertisedPortWarning(f, values),
		options:  node.Options{ClusterIDFile: f.idFile},
	}
	return b.run(ctx, io, serve)
}

// hasZooKeepersFile reports whether the file is meant only for ZooKeeper. A broker needs no
// setting, so it would start from that file too, and listen on all addresses.
func (f serverFlags) hasZooKeepersFile(props map[string]string) bool {
	isSet := func(key string) bool { return props[key] != "" }
	isInFile := func(key string) bool { return isSet(key) && !f.isOverridden(key) }
	return slices.ContainsFunc([]string{"dataDir", "clientPort", "secureClientPort"}, isInFile) &&
		!slices.ContainsFunc([]string{"node.id", "broker.id", "listeners", "log.dir", "log.dirs"}, isInFile) &&
		!isSet("process.roles") && !isSet("zookeeper.connect")
}

func (f serverFlags) isOverridden(key string) bool {
	return slices.ContainsFunc(f.overrides, func(o string) bool { return strings.HasPrefix(o, key+"=") })
}

// broker contains what a command needs to start a node.
type broker struct {
	command  string // the prefix of error messages
	values   *config.Values
	log      logOptions
	warnings []config.Warning
	warning  string       // an optional warning that belongs to no single setting
	options  node.Options // run adds the settings and the log
	// started, if set, is called when the node is ready.
	started func(context.Context, *node.Node, *logging.Logs)
}

// run runs the node until ctx ends, and returns the exit code.
func (b *broker) run(ctx context.Context, io tool.IO, serve func()) int {
	ctx, release := process.AcceptStop(ctx)
	defer release()
	service := process.StartService(ctx, serve)
	defer service.Close()
	ctx, stop := process.EndWithInput(ctx, io)
	defer stop()
	var problems health.Board
	logs := b.log.open(service, &io, &problems)
	warn(logs, b.warnings)
	if b.warning != "" {
		logs.Part("config").Warn(b.warning)
	}
	b.options.Config = b.values
	b.options.Logs = logs
	b.options.ProcessProblems = &problems
	n, err := node.Start(ctx, b.options)
	if ctx.Err() != nil && n == nil {
		logs.Part("node").Info("stopped during startup")
		return 0
	}
	if err != nil {
		fmt.Fprintln(io.Err, b.command+":", err)
		return 1
	}
	if b.started != nil {
		b.started(ctx, n, logs)
	}
	service.Ready()
	return ServeUntil(ctx, n, io)
}

// warn logs settings without effect, one line for each reason.
func warn(logs *logging.Logs, warnings []config.Warning) {
	var order []string
	keys := map[string][]string{}
	for _, w := range warnings {
		if keys[w.Message] == nil {
			order = append(order, w.Message)
		}
		keys[w.Message] = append(keys[w.Message], w.Key)
	}
	for _, message := range order {
		logs.Part("config").Warn(message, "keys", strings.Join(keys[message], ","))
	}
}

// advertisedPortWarning returns a warning if --override changes a listener's port, while
// advertised.listeners in the properties file still names the old port. Clients would bootstrap,
// and then be sent to a port where nobody listens. The mismatch is not an error, because the
// advertised port may belong to a proxy.
func advertisedPortWarning(f serverFlags, v *config.Values) string {
	if !f.isOverridden("listeners") || f.isOverridden("advertised.listeners") {
		return ""
	}
	ls, err := v.Listeners()
	if err != nil {
		return "" // node.Start reports the error.
	}
	for _, a := range ls.Advertised {
		i := slices.IndexFunc(ls.Broker, func(l config.Listener) bool { return l.Name == a.Name })
		if i < 0 || a.Port == 0 ||
			slices.ContainsFunc(ls.Broker, func(l config.Listener) bool { return l.Name == a.Name && l.Port == a.Port }) {
			continue
		}
		moved := a
		moved.Port = ls.Broker[i].Port
		return fmt.Sprintf(
			"--override moves listener %s to port %d, but %s still sends clients to %s; add --override advertised.listeners=%s",
			a.Name, moved.Port, f.file, a, words.Command(moved.String()))
	}
	return ""
}

// serverProperties combines the properties file, the overrides, and the JVM options from the
// environment.
func serverProperties(f serverFlags) (map[string]string, []config.Warning, error) {
	props, warnings, err := config.ReadServerProperties(f.file, f.overrides)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, errors.New(tool.NoSuchFile(f.file, "server.properties"))
	}
	if err != nil {
		return nil, nil, err
	}
	config.AddJava(props, jvm.Read(jvm.Broker, os.Getenv))
	return props, warnings, nil
}

// Properties returns the settings that server-start would use with this file and these values of
// --override.
func Properties(file string, overrides []string) (map[string]string, error) {
	props, _, err := serverProperties(serverFlags{file: file, overrides: overrides})
	return props, err
}

// ServeUntil waits until ctx ends or the node fails. It then closes the node and returns the exit
// code.
func ServeUntil(ctx context.Context, n *node.Node, io tool.IO) int {
	code := 0
	select {
	case <-ctx.Done():
	case <-n.Failed():
		fmt.Fprintln(io.Err, "gregor:", n.Err())
		code = 1
	}
	drain, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	if err := n.Close(drain); err != nil {
		fmt.Fprintln(io.Err, "gregor:", err)
		return 1
	}
	return code
}
