package up

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/base/words"
	"gregor/internal/cli/apply"
	"gregor/internal/cli/clusterdir"
	"gregor/internal/cli/process"
	"gregor/internal/cli/server"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/node"
	"gregor/internal/storage/log/logfile"
)

// noRebalanceDelay is set because a group on one machine need not wait for members that join later.
const noRebalanceDelay = "group.initial.rebalance.delay.ms=0"

// start holds the state of one invocation of gregor up.
type start struct {
	*options
	io             tool.IO
	began          time.Time
	dir            string // --data as an absolute path
	logLevel       slog.Level
	registryChoice registryChoice
	topics         []wantedTopic
	described      *apply.File // nil without --file
	overrides      map[string]string
}

// run starts a broker, or a cluster of several, to try things out. All settings are defaults,
// except those that suit a single machine better.
func run(ctx context.Context, args []string, io tool.IO, serve func()) int {
	s := &start{options: newOptions(), io: io, began: time.Now()}
	ctx, release := process.AcceptStop(ctx)
	defer release()
	if err := s.parse(args); err != nil {
		return tool.Report(err, s.Flags, io)
	}
	l, err := s.layOut()
	if err != nil {
		return s.fail(err)
	}
	if l == nil {
		return s.runSingle(ctx, serve)
	}
	return s.runCluster(ctx, l)
}

func (s *start) parse(args []string) (err error) {
	if err := s.Parse(args); err != nil {
		return err
	}
	if len(s.Rest) > 0 {
		return tool.Usagef("%s: no such argument", s.Rest[0])
	}
	if n := s.port.Int(); n < 0 || n > 65535 {
		return tool.Usagef("--port %d: must be from 0 to 65535", n)
	}
	if s.logLevel, err = logging.ParseLevel(s.level.Value()); err != nil {
		return tool.Usagef("%v", err)
	}
	if n := s.brokers.Int(); n < 1 || n > clusterdir.MaxNodes {
		return tool.Usagef("--brokers %d: must be from 1 to %d", n, clusterdir.MaxNodes)
	}
	if s.dir, err = filepath.Abs(s.data.Value()); err != nil {
		return err
	}
	// Tiered segments are kept in a sibling of the data directory. If --data is a link, that
	// sibling is next to the original directory, so use the original path.
	if former := s.leftStore(); tool.SameFile(former, s.dir) {
		s.dir = former
	}
	if s.topics, err = parseTopics(s.topic.Values()); err != nil {
		return err
	}
	if s.file.Seen() {
		if s.described, err = apply.ReadForStart(s.file.Value(), s.io.Getenv); err != nil {
			return err
		}
	}
	if s.overrides, err = parseOverrides(s.override.Values()); err != nil {
		return err
	}
	s.registryChoice, err = readRegistryChoice(s.options)
	return err
}

// layOut describes the cluster to start. It returns nil for a single unsecured broker, which needs
// no properties file.
func (s *start) layOut() (*layout, error) {
	switch {
	case s.secure.Seen() || exists(s.dir, secureDir):
		return s.securedLayout()
	case s.brokers.Int() > 1 || exists(s.dir, "broker-1.properties"):
		return s.plainLayout()
	}
	return nil, nil
}

// logDirs returns log.dirs for a single broker. If --data contains commas, earlier releases treated
// it as a list of directories. If those directories are already formatted, logDirs keeps using
// them.
func (s *start) logDirs() string {
	parts := config.SplitDirs(s.dir)
	if len(parts) < 2 || exists(s.dir, logfile.MetaPropertiesFile) ||
		slices.ContainsFunc(parts, func(dir string) bool { return !exists(dir, logfile.MetaPropertiesFile) }) {
		return config.JoinDirs(s.dir)
	}
	fmt.Fprintf(s.io.Err,
		"gregor up: an earlier version has split the path at its comma, so the data is in %s. To begin anew, move these away.\n",
		strings.Join(parts, " and "))
	return s.dir
}

// runSingle runs one broker in this process.
func (s *start) runSingle(ctx context.Context, serve func()) int {
	io, port := s.io, s.port.Int()
	planned := &plannedPorts{port}
	props := map[string]string{
		"listeners":    "PLAINTEXT://localhost:" + strconv.Itoa(port),
		"log.dirs":     s.logDirs(),
		"web.listener": webURL(planned, port),
		"web.console":  "open",
	}
	registryURLs, err := s.registryChoice.urls(planned, port, 1)
	if err != nil {
		return s.fail(err)
	}
	if err := s.prepareStore(); err != nil {
		return s.fail(err)
	}
	for _, pair := range slices.Concat([]string{noRebalanceDelay}, s.storeSettings(), registrySettings(registryURLs, 0)) {
		key, value, _ := strings.Cut(pair, "=")
		props[key] = value
	}
	dir := config.SplitDirs(props["log.dirs"])[0]
	if err := s.recallRetention(dir); err != nil {
		return s.fail(err)
	}
	values, err := s.brokerSettings(props)
	if err != nil {
		return tool.Report(err, s.Flags, io)
	}
	service := process.StartService(ctx, serve)
	defer service.Close()
	var problems health.Board
	logs := logging.New(io.Err, s.logLevel)
	service.WatchMemory(logs.Part("process"), &problems)
	n, err := node.Start(ctx, node.Options{Config: values, Logs: logs, ProcessProblems: &problems})
	if ctx.Err() != nil && n == nil {
		fmt.Fprintln(io.Out, "Stopped during startup.")
		return 0
	}
	if err != nil {
		return s.fail(err)
	}
	say := func(line string) { fmt.Fprintln(io.Out, line) }
	err = s.saveRetention(dir)
	if err == nil {
		err = s.applyFile(ctx, []string{n.Addr("")}, nil, nil, say)
	}
	if err == nil {
		err = s.createTopics(ctx, []string{n.Addr("")}, nil, say)
	}
	if err != nil {
		ended, end := context.WithCancel(ctx)
		end()
		server.ServeUntil(ended, n, io)
		return s.fail(err)
	}
	text := s.withStore(upText(n.Addr(""), s.data.Value(), time.Since(s.began)))
	fmt.Fprint(io.Out, withRegistry(withConsole(text, n.WebURL()), registryURLs))
	service.Ready()
	stopClaiming := s.adoptStore(ctx, []string{"--bootstrap-server", n.Addr("")}, say)
	code := server.ServeUntil(ctx, n, io)
	stopClaiming()
	if code == 0 {
		fmt.Fprintln(io.Out, "Stopped. The data is kept in "+s.data.Value()+".")
	}
	return code
}

// fail prints an error and returns the exit code. It rewrites advice about broker settings to name
// the options of gregor up.
func (s *start) fail(err error) int {
	if _, ok := errors.AsType[*tool.UsageError](err); ok {
		return tool.Report(err, s.Flags, s.io)
	}
	text := strings.ReplaceAll(err.Error(), "use another directory in log.dirs", "use another directory ("+s.commandWith("data", "DIR")+")")
	if cause, _, found := strings.Cut(text, "; stop it, or use another port"); found {
		text = cause + "; stop it, or use another port: " + s.commandWith("port", nextFreePort(s.port.Int()))
	}
	if errors.Is(err, node.ErrTieringOff) {
		text = "the data has topics with tiered storage; start it with " + s.commandWith("tiered", "")
	}
	fmt.Fprintln(s.io.Err, "gregor up:", text)
	return 1
}

func upText(addr, data string, took time.Duration) string {
	host, port, _ := net.SplitHostPort(addr)
	if host == "127.0.0.1" {
		addr = net.JoinHostPort("localhost", port)
	}
	return fmt.Sprintf(`A Kafka broker listens at %[1]s; its data is in %[2]s (started in %[3]d ms).

Type next, in a second terminal:

  %[4]s --bootstrap-server %[7]s --create --topic hello
  echo "hello, world" | %[5]s --bootstrap-server %[7]s --topic hello
  %[6]s --bootstrap-server %[7]s --topic hello --from-beginning
%[8]s
Ctrl-C ends the broker.
`, addr, data, took.Milliseconds(), tool.ScriptPath("kafka-topics.sh"), tool.ScriptPath("kafka-console-producer.sh"),
		tool.ScriptPath("kafka-console-consumer.sh"), words.Command(addr), shortCommands("--bootstrap-server", addr))
}

// shortCommands suggests produce and consume. They name even the default address, because the
// second terminal may have a profile for another cluster.
func shortCommands(options ...string) string {
	return fmt.Sprintf(`
The short way to write and read records:

  echo "hello again" | %[1]s produce hello %[2]s
  %[1]s consume hello %[2]s
`, tool.ProgramPath(), words.Command(options...))
}
