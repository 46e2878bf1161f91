package up

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gregor/internal/cli/process"
	"gregor/internal/cli/server"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
	"gregor/internal/logging"
	"gregor/internal/node"
)

// run starts a broker, or a cluster of several, to try things out. All settings are defaults, except those that suit a
// single machine better.
func run(ctx context.Context, args []string, io tool.IO, serve func()) int {
	began := time.Now()
	ctx, release := process.AcceptStop(ctx)
	defer release()
	f := newOptions()
	data, port, brokers, level := f.data, f.port, f.brokers, f.level
	if err := f.Parse(args); err != nil {
		return tool.Report(err, f.Flags, io)
	}
	if len(f.Rest) > 0 {
		return tool.Report(tool.Usagef("%s: no such argument", f.Rest[0]), f.Flags, io)
	}
	if n := port.Int(); n < 0 || n > 65535 {
		return tool.Report(tool.Usagef("--port %d: must be from 0 to 65535", n), f.Flags, io)
	}
	var lv slog.Level
	lv, err := logging.ParseLevel(level.Value())
	if err != nil {
		return tool.Report(tool.Usagef("%v", err), f.Flags, io)
	}
	dir, err := filepath.Abs(data.Value())
	if err != nil {
		return tool.Report(err, f.Flags, io)
	}
	if n := brokers.Int(); n < 1 || n > maxBrokers {
		return tool.Report(tool.Usagef("--brokers %d: must be from 1 to %d", n, maxBrokers), f.Flags, io)
	}
	registry, err := readRegistryChoice(f)
	if err != nil {
		return tool.Report(err, f.Flags, io)
	}
	store, err := makeStore(f, dir)
	if err != nil {
		return tool.Report(err, f.Flags, io)
	}
	if _, err := os.Stat(filepath.Join(dir, secureDir)); f.secure.Seen() || err == nil {
		return runSecure(ctx, f, dir, store, registry, io)
	}
	if n := brokers.Int(); n > 1 {
		l, err := layOut(n, port.Int(), dir)
		if err != nil {
			return tool.Report(err, f.Flags, io)
		}
		l.store, l.registry = store, registry
		return runCluster(ctx, l, data.Value(), level.Value(), io)
	}
	if _, err := os.Stat(filepath.Join(dir, "broker-1.properties")); err == nil {
		fmt.Fprintf(io.Err, "gregor up: %s holds the data of a cluster; start it with --brokers, or use another directory (gregor up --data DIR)\n", data.Value())
		return 1
	}
	props := map[string]string{
		"listeners":    "PLAINTEXT://localhost:" + strconv.Itoa(port.Int()),
		"log.dirs":     dir,
		"web.listener": webURL(port.Int()),
		"web.console":  "open",
		// A group on one machine need not wait for members that join later.
		"group.initial.rebalance.delay.ms": "0",
	}
	registryURLs, err := registry.urls(port.Int(), []string{props["web.listener"]})
	if err != nil {
		return tool.Report(err, f.Flags, io)
	}
	for _, pair := range append(store.settings(), registrySettings(registryURLs, 1)...) {
		key, value, _ := strings.Cut(pair, "=")
		props[key] = value
	}
	config.AddJava(props, jvm.Read(jvm.Broker, os.Getenv))
	values, _, err := config.ParseBroker(props)
	if err != nil {
		return tool.Report(err, f.Flags, io)
	}
	service := process.StartService(ctx, serve)
	defer service.Close()
	n, err := node.Start(ctx, node.Options{Config: values, Logs: logging.New(io.Err, lv)})
	if ctx.Err() != nil && n == nil {
		fmt.Fprintln(io.Out, "Stopped during startup.")
		return 0
	}
	if err != nil {
		fmt.Fprintln(io.Err, "gregor up:", upHint(err, port.Int()))
		return 1
	}
	text := store.mention(upText(n.Addr(""), data.Value(), time.Since(began)))
	fmt.Fprint(io.Out, withRegistry(withConsole(text, n.WebURL()), registryURLs))
	service.Ready()
	code := server.ServeUntil(ctx, n, io)
	if code == 0 {
		fmt.Fprintln(io.Out, "Stopped. The data is kept in "+data.Value()+".")
	}
	return code
}

// upHint makes an error's advice name the options of this command.
func upHint(err error, port int) string {
	text := err.Error()
	if i := strings.Index(text, "; stop it, or use another port"); i >= 0 {
		text = text[:i] + fmt.Sprintf("; stop it, or use another port: gregor up --port %d", port+1)
	}
	if errors.Is(err, node.ErrTieringOff) {
		return "the data has topics with tiered storage; start it with gregor up --tiered"
	}
	return strings.ReplaceAll(text, "use another directory in log.dirs", "use another directory (gregor up --data DIR)")
}

func upText(addr, data string, took time.Duration) string {
	host, port, _ := net.SplitHostPort(addr)
	if host == "127.0.0.1" {
		addr = net.JoinHostPort("localhost", port)
	}
	return fmt.Sprintf(`A Kafka broker listens at %[1]s; its data is in %[2]s (started in %[3]d ms).

Type next, in a second terminal:

  %[4]s --bootstrap-server %[1]s --create --topic hello
  echo "hello, world" | %[5]s --bootstrap-server %[1]s --topic hello
  %[6]s --bootstrap-server %[1]s --topic hello --from-beginning

Ctrl-C ends the broker.
`, addr, data, took.Milliseconds(), tool.ScriptPath("kafka-topics.sh"), tool.ScriptPath("kafka-console-producer.sh"), tool.ScriptPath("kafka-console-consumer.sh"))
}
