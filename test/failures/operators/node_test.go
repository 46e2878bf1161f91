package operators

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestMain(m *testing.M) {
	if order := os.Getenv(doomedMoveVariable); order != "" {
		os.Exit(runDoomedMove(order))
	}
	// The tests mostly wait for elections and warnings, so more of them run at once than there are
	// cores.
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	kit.Main(m)
}

const (
	combined   = "broker,controller"
	broker     = "broker"
	controller = "controller"

	ownID   = "T3BlcmF0b3JDaGVja3MwMQ" // a cluster id
	otherID = "T3BlcmF0b3JDaGVja3MwMg"
)

// node is a server process whose properties can change between starts. Unlike with a kit.Server, a
// start that fails does not fail the test.
type node struct {
	t              *testing.T
	id             int
	dir            string
	addr           string // for clients
	controllerAddr string
	// command is the gregor subcommand that runs the node. The default is server-start.
	command string
	// fileName is the name of the properties file. The default is server.properties.
	fileName string
	// properties holds the lines of the node's properties file.
	properties []string
	process    *kit.Process
}

func newNodes(t *testing.T, n int) []*node {
	var nodes []*node
	for i := range n {
		nodes = append(nodes, &node{
			t: t, id: i + 1, dir: t.TempDir(),
			addr: fmt.Sprintf("127.0.0.1:%d", kit.FreePort(t)), controllerAddr: fmt.Sprintf("127.0.0.1:%d", kit.FreePort(t)),
		})
	}
	return nodes
}

func voters(nodes ...*node) string {
	var list []string
	for _, n := range nodes {
		list = append(list, fmt.Sprintf("%d@%s", n.id, n.controllerAddr))
	}
	return "controller.quorum.voters=" + strings.Join(list, ",")
}

func (n *node) dataDir() string { return filepath.Join(n.dir, "data") }

// path returns the name of a file or directory that belongs to the node, such as a second disk.
func (n *node) path(name string) string { return filepath.Join(n.dir, name) }

func (n *node) file() string { return n.path(cmp.Or(n.fileName, "server.properties")) }

// configure replaces the node's properties file, and returns its path.
func (n *node) configure(roles string, extra ...string) string {
	n.t.Helper()
	var listeners []string
	if roles != controller {
		listeners = append(listeners, "PLAINTEXT://"+n.addr)
	}
	if roles != broker {
		listeners = append(listeners, "CONTROLLER://"+n.controllerAddr)
	}
	n.properties = []string{
		"process.roles=" + roles, fmt.Sprint("node.id=", n.id), "listeners=" + strings.Join(listeners, ","),
		"controller.listener.names=CONTROLLER", "log.dirs=" + n.dataDir(),
		"controller.quorum.election.timeout.ms=300", "log.retention.check.interval.ms=10",
	}
	n.set(extra...)
	return n.file()
}

// set changes or adds lines of the node's properties.
func (n *node) set(lines ...string) {
	n.t.Helper()
	for _, line := range lines {
		key, _, _ := strings.Cut(line, "=")
		n.properties = slices.DeleteFunc(n.properties, func(old string) bool { return strings.HasPrefix(old, key+"=") })
		n.properties = append(n.properties, line)
	}
	if err := os.WriteFile(n.file(), []byte(strings.Join(n.properties, "\n")+"\n"), 0o644); err != nil {
		n.t.Fatal(err)
	}
}

// format runs kafka-storage format with the node's properties.
func (n *node) format(clusterID string, flags ...string) {
	n.t.Helper()
	kit.MustTool(n.t, "storage", append([]string{"format", "-t", clusterID, "-c", n.file()}, flags...)...)
}

// start starts the node's process with new properties, and does not wait for it.
func (n *node) start(roles string, extra ...string) {
	n.t.Helper()
	n.configure(roles, extra...)
	launch(n)
}

// launch starts the nodes' processes with the properties that they have, and does not wait for
// them.
func launch(nodes ...*node) {
	for _, n := range nodes {
		n.t.Helper()
		p := kit.StartProcess(n.t, exec.Command(kit.Binary(n.t), cmp.Or(n.command, "server-start"), n.file()))
		n.process = p
		n.t.Cleanup(func() {
			if n.t.Failed() {
				n.t.Logf("a run of node %d:\n%s", n.id, p.Out.String())
			}
		})
	}
}

// up starts the nodes' processes, and waits until each logs that it has started.
func up(nodes ...*node) {
	launch(nodes...)
	for _, n := range nodes {
		n.t.Helper()
		n.awaitStarted()
	}
}

func (n *node) awaitStarted() {
	n.t.Helper()
	started := regexp.MustCompile(` INFO .* started `)
	kit.Until(n.t, fmt.Sprintf("node %d has started", n.id), func() bool {
		n.expectRunning()
		return started.MatchString(n.process.Out.String())
	})
}

func (n *node) expectRunning() {
	n.t.Helper()
	select {
	case <-n.process.Done():
		n.t.Fatalf("the process of node %d has ended", n.id)
	default:
	}
}

// expectRefusal starts the node, and checks that it exits with an error. Its output must match all
// patterns, and the given directories must be unchanged.
func (n *node) expectRefusal(dirs []string, patterns ...string) {
	n.t.Helper()
	before := contentOf(n.t, dirs...)
	launch(n)
	if code := n.process.Wait(n.t); code != 1 {
		n.t.Fatalf("node %d ended with code %d, want 1", n.id, code)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(n.process.Out.String()) {
			n.t.Fatalf("the refusal of node %d does not match %#q", n.id, pattern)
		}
	}
	expectContent(n.t, before, dirs...)
}

// expectRefusalOnEmptyDisk wipes the disk of the cluster's only voter, calls the prepare function,
// and starts the node. The node must refuse to create a new cluster, because nodes of the existing
// cluster connect to it.
//
// The node waits only briefly for such connections. On a busy machine they may come too late, so
// this function retries. The simulation in test/sim/nodes checks that they normally arrive in time.
func (n *node) expectRefusalOnEmptyDisk(prepare func()) {
	n.t.Helper()
	var before map[string]string
	const refusal = "knows it as a controller of an existing one"
	kit.Until(n.t, fmt.Sprintf("node %d refuses to begin a new cluster", n.id), func() bool {
		kit.Must(n.t, os.RemoveAll(n.dataDir()))
		prepare()
		before = contentOf(n.t, n.dataDir())
		launch(n)
		n.await(refusal + `| started `)
		crash(n)
		return strings.Contains(n.process.Out.String(), refusal)
	})
	expectContent(n.t, before, n.dataDir())
}

// crash kills the processes.
func crash(nodes ...*node) {
	for _, n := range nodes {
		_ = n.process.Cmd.Process.Kill() // it may have ended already
	}
	for _, n := range nodes {
		n.process.Wait(n.t)
	}
}

// await waits until the running process has logged something that matches a regular expression.
func (n *node) await(pattern string) {
	n.t.Helper()
	kit.AwaitMatch(n.t, n.process.Out.String, pattern)
}

// stop sends SIGTERM to all the nodes at once, and waits until they have exited.
func stop(nodes ...*node) {
	for _, n := range nodes {
		_ = n.process.Cmd.Process.Signal(syscall.SIGTERM) // it may have ended already
	}
	for _, n := range nodes {
		n.process.Wait(n.t)
	}
}

// awaitWhole waits until the brokers have started, and all replicas are in sync.
func awaitWhole(t *testing.T, brokers ...*node) {
	t.Helper()
	for _, n := range brokers {
		n.await(` started .*node_id=`)
	}
	admin := kadm.NewClient(kit.Client(t, brokers[0].addr, kgo.MetadataMinAge(10*time.Millisecond)))
	kit.Eventually(t, func() error { return kit.Whole(kit.Context(t), admin, len(brokers)) })
}

// fill creates a topic with one partition, replicated to all the brokers. It writes 100 records
// with distinct keys, and backdates their timestamps by age.
func fill(t *testing.T, brokers []*node, topic string, age time.Duration, config map[string]*string) []*kgo.Record {
	t.Helper()
	client := kit.Client(t, brokers[0].addr, kgo.MetadataMinAge(10*time.Millisecond))
	if _, err := kadm.NewClient(client).CreateTopic(kit.Context(t), 1, int16(len(brokers)), config, topic); err != nil {
		t.Fatal(err)
	}
	var records []*kgo.Record
	for i := range 100 {
		records = append(records, &kgo.Record{
			Topic: topic, Key: fmt.Append(nil, i), Value: fmt.Append(nil, "record ", i), Timestamp: time.Now().Add(-age),
		})
	}
	kit.Produce(t, client, records...)
	return records
}

// expectRecords checks that a consumer gets exactly the records that fill has written.
func expectRecords(t *testing.T, via *node, want []*kgo.Record) {
	t.Helper()
	topic := want[0].Topic
	admin := kadm.NewClient(kit.Client(t, via.addr, kgo.MetadataMinAge(10*time.Millisecond)))
	var starts kadm.ListedOffsets
	// Retry, because another node may advertise the new leader before that broker knows that it
	// leads.
	kit.Retry(t, func() (err error) {
		starts, err = admin.ListStartOffsets(kit.Context(t), topic)
		return errors.Join(err, starts.Error())
	})
	if start, found := starts.Lookup(topic, 0); !found || start.Offset != 0 {
		t.Fatalf("the start of topic %s is %+v, want offset 0", topic, start)
	}
	kit.SameRecords(t, want, kit.ReadPartition(t, via.addr, topic, 0, int64(len(want))))
}
