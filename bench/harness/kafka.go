package harness

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/test/kit/reference"
)

// broker is one process that speaks Kafka's protocol, and has Kafka's directories.
type broker struct {
	*Process
	addr string
	dirs []string // the log directories
	*admin
	tools func(ctx context.Context, name string, args ...string) (*exec.Cmd, error)
	bin   string // the directory of the broker's scripts, if it has any
}

// Tool is a command that runs one of the tools that come with the broker: "topics",
// "producer-perf-test".
func (b *broker) Tool(ctx context.Context, name string, args ...string) (*exec.Cmd, error) {
	return b.tools(ctx, name, args...)
}

// Script is like Tool, but runs the tool through its shell script.
func (b *broker) Script(ctx context.Context, name string, args ...string) (*exec.Cmd, error) {
	file := filepath.Join(b.bin, "kafka-"+name+".sh")
	if _, err := os.Stat(file); b.bin == "" || err != nil {
		return nil, ErrNotThisOne
	}
	return exec.CommandContext(ctx, file, args...), nil
}

func (b *broker) Addrs() []string { return []string{b.addr} }
func (b *broker) Pids() []int     { return []int{b.Pid()} }

func (b *broker) Create(ctx context.Context, t Topic) error { return b.create(ctx, t) }

func (b *broker) Drop(ctx context.Context, t Topic) error {
	if err := b.drop(ctx, t); err != nil {
		return err
	}
	return Gone(ctx, b.dirs, t.Name)
}

func (b *broker) Close() error {
	b.close()
	b.Kill()
	return nil
}

// Restart starts the process again on its data, after Kill or Stop, and returns when it answers.
func (b *broker) Restart(ctx context.Context) (err error) {
	if b.Process, err = b.Again(); err != nil {
		return err
	}
	return b.Ready(ctx, b.addr)
}

// Gone waits until nothing of a topic is in the log directories.
func Gone(ctx context.Context, dirs []string, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		var there []string
		for _, dir := range dirs {
			found, err := filepath.Glob(filepath.Join(dir, topic+"-*"))
			if err != nil {
				return err
			}
			there = append(there, found...)
		}
		if len(there) == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s is still there: %w", there[0], context.Cause(ctx))
		case <-tick.C:
		}
	}
}

// common returns the settings that Apache Kafka and gregor share.
func common(c Config) []string {
	lines := []string{
		"node.id=1",
		"process.roles=broker,controller",
		fmt.Sprintf("controller.quorum.voters=1@localhost:%d", c.Port+1),
		"controller.listener.names=CONTROLLER",
		fmt.Sprintf("listeners=PLAINTEXT://%[1]s:%[2]d,CONTROLLER://%[1]s:%[3]d", c.host(0).Name, c.Port, c.Port+1),
		"log.dirs=" + filepath.Join(c.Dir, "data"),
		"offsets.topic.replication.factor=1",
		"transaction.state.log.replication.factor=1",
		"transaction.state.log.min.isr=1",
		"share.coordinator.state.topic.replication.factor=1",
		"share.coordinator.state.topic.min.isr=1",
		"group.initial.rebalance.delay.ms=0",
		"log.flush.interval.messages=9223372036854775807", // Kafka's default, so that neither syncs the only copy
		"web.listener=http://localhost:0",                 // gregor is measured with its metrics
	}
	if !c.usualTimes {
		lines = append(lines, "log.retention.check.interval.ms=100", "log.segment.delete.delay.ms=100")
		// A server that is paused while another is measured must not lose its session.
		lines = append(lines, "broker.session.timeout.ms=3600000")
	}
	if c.debugAddr != "" {
		lines = append(lines, "web.listener=http://"+c.debugAddr, "web.debug.enable=true")
	}
	return append(lines, c.Extra...)
}

func writeProperties(dir string, lines []string) (string, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	file := filepath.Join(dir, "server.properties")
	return file, os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644)
}

func (b *broker) start(ctx context.Context, cmd *exec.Cmd, c Config) (Instance, error) {
	b.addr, b.dirs = fmt.Sprintf("%s:%d", c.host(0).Name, c.Port), []string{filepath.Join(c.Dir, "data")}
	var err error
	if b.Process, err = startWith(c.host(0).Start, cmd, c.Dir); err != nil {
		return nil, err
	}
	if err = b.Ready(ctx, b.addr); err == nil {
		if b.admin, err = newAdmin(b.Addrs()); err == nil {
			return b, nil
		}
	}
	b.Kill()
	return nil, err
}

// startOne starts a single node. command builds its command line.
func startOne(ctx context.Context, b *broker, c Config, command func(node Config, file string) (*exec.Cmd, error)) (Instance, error) {
	file, err := writeProperties(c.Dir, common(c))
	if err != nil {
		return nil, err
	}
	cmd, err := command(c, file)
	if err != nil {
		return nil, err
	}
	return b.start(ctx, cmd, c)
}

// Gregor is the Server for gregor. To compare builds, use several with different names.
type Gregor struct {
	As     string // the server's name in reports
	Binary string
}

// Name implements Server.
func (g Gregor) Name() string { return g.As }

// Start starts a process for each node.
func (g Gregor) Start(ctx context.Context, c Config) (Instance, error) {
	command := func(_ Config, file string) (*exec.Cmd, error) {
		return exec.Command(g.Binary, "server-start", file), nil
	}
	if c.Nodes > 1 {
		return startCluster(ctx, c, command)
	}
	b := &broker{bin: filepath.Join(filepath.Dir(filepath.Dir(g.Binary)), "bin")}
	b.tools = func(ctx context.Context, name string, args ...string) (*exec.Cmd, error) {
		return exec.CommandContext(ctx, g.Binary, append([]string{name}, args...)...), nil
	}
	return startOne(ctx, b, c, command)
}

// Apache is Apache Kafka, with the options that its own scripts give to Java.
type Apache struct{}

// Name is "apache".
func (Apache) Name() string { return "apache" }

// Settles implements Settler. With three brokers on two cores, the JVM needs half a minute to reach
// full speed.
func (Apache) Settles() {}

// ApacheJava is what kafka-server-start.sh and kafka-run-class.sh give to Java.
var ApacheJava = []string{"-Xmx1G", "-Xms1G", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
	"-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15", "-Djava.awt.headless=true"}

// QuietLogs makes Apache Kafka log only errors.
var QuietLogs = []string{"-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
	"-Dlog4j2.loggerContextFactory=org.apache.logging.log4j.simple.SimpleLoggerContextFactory"}

// Start formats the directories and starts a process for each node.
func (Apache) Start(ctx context.Context, c Config) (Instance, error) {
	k, err := reference.Fetch(ctx, reference.Version)
	if err != nil {
		return nil, err
	}
	command := func(node Config, file string) (*exec.Cmd, error) {
		if err := format(ctx, k, node.Dir, file); err != nil {
			return nil, err
		}
		args := slices.Concat(ApacheJava, QuietLogs, c.Java)
		return exec.Command("java", append(args, "-cp", k.ClassPath(), "kafka.Kafka", file)...), nil
	}
	c.Extra = append([]string{"log.initial.task.delay.ms=100"}, c.Extra...)
	if c.Nodes > 1 {
		return startCluster(ctx, c, command)
	}
	b := &broker{tools: func(ctx context.Context, name string, args ...string) (*exec.Cmd, error) {
		return k.FastTool(ctx, "256M", name, args...)
	}}
	return startOne(ctx, b, c, command)
}

// format has Kafka's storage tool prepare a directory, once.
func format(ctx context.Context, k *reference.Kafka, dir, file string) error {
	if _, err := os.Stat(filepath.Join(dir, "data", "meta.properties")); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	tool, err := k.Tool(ctx, "storage", "format", "-t", "BenchKafkaClusterId000", "-c", file)
	if err != nil {
		return err
	}
	if out, err := tool.CombinedOutput(); err != nil {
		return fmt.Errorf("format %s: %w\n%s", dir, err, out)
	}
	return nil
}
