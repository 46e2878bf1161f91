package interop

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

const migratedClusterID = "MigratedKafkaCluster0A"

// machine is a node's properties file and data directories. Either gregor or Apache Kafka can run
// on them.
type machine struct {
	t        *testing.T
	kafka    *reference.Kafka
	id, port int // the controller listens on port+1
	dir      string
	program  string // "gregor" or "apache", as in --to
	process  *kit.Process
	log      kit.Buffer // the node's output, across all restarts
}

func newMachine(t *testing.T, k *reference.Kafka, id int) *machine {
	m := &machine{t: t, kafka: k, id: id, port: kit.FreePort(t), dir: t.TempDir()}
	t.Cleanup(func() {
		text := m.log.String()
		if fault := regexp.MustCompile(`.*(Encountered .* fault|Unexpected error .* response).*`).FindString(text); fault != "" {
			t.Errorf("node %d logged: %s", id, fault)
		}
		if t.Failed() {
			t.Logf("node %d wrote:\n%s", id, text)
		}
	})
	return m
}

func (m *machine) broker() string     { return fmt.Sprintf("localhost:%d", m.port) }
func (m *machine) controller() string { return fmt.Sprintf("localhost:%d", m.port+1) }
func (m *machine) file() string       { return filepath.Join(m.dir, "server.properties") }

func (m *machine) configure(roles string, more ...string) {
	listeners := strings.NewReplacer("broker", "PLAINTEXT://"+m.broker(), "controller", "CONTROLLER://"+m.controller()).Replace(roles)
	writeLines(m.t, m.file(), append([]string{
		fmt.Sprint("node.id=", m.id), "process.roles=" + roles, "listeners=" + listeners, "controller.listener.names=CONTROLLER",
		"log.dirs=" + filepath.Join(m.dir, "disk1") + "," + filepath.Join(m.dir, "disk2"),
		"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3",
		"group.initial.rebalance.delay.ms=0", "broker.heartbeat.interval.ms=500", "log.cleaner.dedupe.buffer.size=2000000",
		// Make each node write many snapshots, at different offsets from the other nodes, as in a
		// long-running cluster.
		fmt.Sprint("metadata.log.max.record.bytes.between.snapshots=", 2000+m.id%10*700),
	}, more...)...)
}

// format formats the directory with Apache Kafka's tool.
func (m *machine) format(args ...string) {
	cmd, err := m.kafka.Tool(m.t.Context(), "storage", append([]string{"format", "-t", migratedClusterID, "-c", m.file()}, args...)...)
	if err != nil {
		m.t.Fatal(err)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		m.t.Fatalf("%v\n%s", err, out)
	}
}

func (m *machine) start(program string) {
	fmt.Fprintln(&m.log, "=====", program, "starts at", time.Now().Format(time.StampMilli))
	cmd := exec.Command(kit.Binary(m.t), "server-start", m.file())
	if program == "apache" {
		cmd = m.kafka.Java(context.Background(), "", "kafka.Kafka", m.file())
	}
	cmd.Stdout, cmd.Stderr = &m.log, &m.log
	m.program, m.process = program, kit.StartProcess(m.t, cmd)
}

func (m *machine) stop(signal syscall.Signal) {
	if m.process != nil {
		_ = m.process.Cmd.Process.Signal(signal) // it may have ended already
		m.process.Wait(m.t)
	}
}

// migrate runs `gregor migrate run`, and calls the do callback for each step that the command
// prints. If the callback returns false, migrate interrupts the command as Ctrl-C would.
func migrate(t *testing.T, do func(action string, node int) bool, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, kit.Binary(t),
		append([]string{"migrate", "run", "--output", "json", "--interval-ms", "150"}, args...)...)
	var text bytes.Buffer
	cmd.Stderr = &text
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	var step struct {
		Action string
		Node   int
	}
	want := "Done: all nodes run"
	for steps := json.NewDecoder(out); steps.Decode(&step) == nil; {
		if !do(step.Action, step.Node) {
			want = "Stopped."
			_ = cmd.Process.Signal(os.Interrupt)
			break
		}
	}
	err = cmd.Wait()
	t.Logf("gregor migrate run %s\n%s", strings.Join(args, " "), &text)
	if !strings.Contains(text.String(), want) || (err != nil) != (want == "Stopped.") {
		t.Fatalf("it ended with %v, want %q", err, want)
	}
}

// awaitTool runs a gregor tool repeatedly until it succeeds and its output matches pattern. It
// returns the result of FindStringSubmatch.
func awaitTool(t *testing.T, pattern, name string, args ...string) (found []string) {
	t.Helper()
	await(t, fmt.Sprintf("%s %v prints %s", name, args, pattern), func(ctx context.Context) error {
		r := kit.Tool(ctx, t, "", name, args...)
		found = regexp.MustCompile(pattern).FindStringSubmatch(r.Stdout + r.Stderr)
		if r.Code != 0 || found == nil {
			return fmt.Errorf("exit code %d\n%s%s", r.Code, r.Stdout, r.Stderr)
		}
		return nil
	})
	return found
}
