package operators

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestMain(m *testing.M) { kit.Main(m) }

const (
	combined   = "broker,controller"
	broker     = "broker"
	controller = "controller"
)

// node is a node whose properties can differ from one start to the next. Unlike a kit.Server it need not serve after its start.
type node struct {
	t              *testing.T
	id             int
	dir            string
	addr           string // for clients
	controllerAddr string
	process        *kit.Process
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

// configure writes the node's properties, and returns the file.
func (n *node) configure(roles string, extra ...string) string {
	n.t.Helper()
	var listeners []string
	if roles != controller {
		listeners = append(listeners, "PLAINTEXT://"+n.addr)
	}
	if roles != broker {
		listeners = append(listeners, "CONTROLLER://"+n.controllerAddr)
	}
	lines := append([]string{
		"process.roles=" + roles, fmt.Sprint("node.id=", n.id), "listeners=" + strings.Join(listeners, ","),
		"controller.listener.names=CONTROLLER", "log.dirs=" + n.dataDir(),
		"controller.quorum.election.timeout.ms=300", "log.retention.check.interval.ms=10",
	}, extra...)
	file := filepath.Join(n.dir, "server.properties")
	if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
		n.t.Fatal(err)
	}
	return file
}

// start starts the node's process, and does not wait for it.
func (n *node) start(roles string, extra ...string) {
	n.t.Helper()
	p := kit.StartProcess(n.t, exec.Command(kit.Binary(n.t), "server-start", n.configure(roles, extra...)))
	n.process = p
	n.t.Cleanup(func() {
		if n.t.Failed() {
			n.t.Logf("a run of node %d as %s:\n%s", n.id, roles, p.Out.String())
		}
	})
}

// await waits until the running process has logged something that matches a regular expression.
func (n *node) await(pattern string) {
	n.t.Helper()
	kit.AwaitMatch(n.t, n.process.Out.String, pattern)
}

// stop ends the processes as a service manager does, all at the same time.
func stop(nodes ...*node) {
	for _, n := range nodes {
		_ = n.process.Cmd.Process.Signal(syscall.SIGTERM) // it may have ended already
	}
	for _, n := range nodes {
		n.process.Wait(n.t)
	}
}

// awaitWhole waits until the brokers serve, and all replicas are in sync.
func awaitWhole(t *testing.T, brokers ...*node) {
	t.Helper()
	for _, n := range brokers {
		n.await(` started .*node_id=`)
	}
	admin := kadm.NewClient(kit.Client(t, brokers[0].addr, kgo.MetadataMinAge(10*time.Millisecond)))
	kit.Eventually(t, func() error { return kit.Whole(kit.Context(t), admin, len(brokers)) })
}

// fill creates a topic with one partition on all brokers, and writes records with the given age and different keys.
func fill(t *testing.T, brokers []*node, topic string, age time.Duration, config map[string]*string) []*kgo.Record {
	t.Helper()
	client := kit.Client(t, brokers[0].addr, kgo.MetadataMinAge(10*time.Millisecond))
	if _, err := kadm.NewClient(client).CreateTopic(kit.Context(t), 1, int16(len(brokers)), config, topic); err != nil {
		t.Fatal(err)
	}
	var records []*kgo.Record
	for i := range 100 {
		records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, i), Value: fmt.Append(nil, "record ", i), Timestamp: time.Now().Add(-age)})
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
	kit.Retry(t, func() (err error) { // another node may have named the leader before the leader knew it
		starts, err = admin.ListStartOffsets(kit.Context(t), topic)
		return errors.Join(err, starts.Error())
	})
	if start, found := starts.Lookup(topic, 0); !found || start.Offset != 0 {
		t.Fatalf("the start of topic %s is %+v, want offset 0", topic, start)
	}
	kit.SameRecords(t, want, kit.ReadPartition(t, via.addr, topic, 0, int64(len(want))))
}
