package faults

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
	"gregor/test/kit/zookeeper"
)

// brokers is how many nodes a cluster has, unless it mixes versions. Each is broker and controller.
const brokers = 3

// These constants describe the topic and the consumer group of the workload.
const (
	topic      = "written"
	partitions = 6
	groupName  = "readers"
)

// zooKeeperHost is the number of ZooKeeper's host in the test network.
const zooKeeperHost = brokers + 1

// cluster is several brokers, each on its own host of the test network. A broker's id is the number
// of its host, from 1 on.
type cluster struct {
	t         testing.TB
	net       *network
	nodes     []*node  // by id; 0 is unused
	zooKeeper *node    // nil in KRaft mode
	extra     []string // settings of all brokers
	distant   bool     // the nodes are far from each other

	login  []kgo.Opt // the authentication options for new clients
	client *kgo.Client
	admin  *kadm.Client
}

// node is one process.
type node struct {
	id      int
	host    *host
	program []string // the command line, without the properties file
	config  string
	log     kit.Buffer // the node's output, across all restarts
	logEnd  int        // the position in log at which the goroutine dump begins
	process *kit.Process
}

// startCluster starts brokers that are controllers, too.
func startCluster(t testing.TB) *cluster { return startClusterWith(t, nil) }

func startClusterWith(t testing.TB, extra []string) *cluster {
	t.Helper()
	c := &cluster{t: t, net: newNetwork(t, brokers), extra: extra}
	c.configure(brokers, withQuorum)
	c.start()
	return c
}

// withQuorum returns the settings of a node in a cluster whose first three nodes are controllers.
func withQuorum(id int) []string {
	var voters []string
	for voter := 1; voter <= brokers; voter++ {
		voters = append(voters, fmt.Sprintf("%d@%s:9093", voter, address(voter)))
	}
	roles, listeners := "broker", fmt.Sprintf("PLAINTEXT://%s:9092", address(id))
	if id <= len(voters) {
		roles += ",controller"
		listeners += fmt.Sprintf(",CONTROLLER://%s:9093", address(id))
	}
	return []string{
		"process.roles=" + roles,
		fmt.Sprintf("node.id=%d", id),
		"listeners=" + listeners,
		"controller.listener.names=CONTROLLER",
		"controller.quorum.voters=" + strings.Join(voters, ","),
	}
}

// startClusterOnZooKeeper starts gregor's ZooKeeper server, and brokers that use it.
func startClusterOnZooKeeper(t testing.TB) *cluster {
	t.Helper()
	c := &cluster{t: t, net: newNetwork(t, zooKeeperHost)}
	dir := t.TempDir()
	z := &node{
		id: zooKeeperHost, host: c.net.hosts[zooKeeperHost],
		program: []string{kit.Binary(t), "zookeeper-server-start"}, config: filepath.Join(dir, "zookeeper.properties"),
	}
	if err := os.WriteFile(z.config,
		[]byte("tickTime=500\nclientPort=2181\nmaxClientCnxns=0\ndataDir="+filepath.Join(dir, "data")+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	c.zooKeeper = z
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of ZooKeeper:\n%s", z.lastLines())
		}
	})
	c.configure(brokers, func(id int) []string {
		return []string{
			fmt.Sprintf("broker.id=%d", id),
			fmt.Sprintf("listeners=PLAINTEXT://%s:9092", address(id)),
			"zookeeper.connect=" + address(zooKeeperHost).String() + ":2181",
			"zookeeper.session.timeout.ms=3000",
			kit.WaitForZooKeeper,
		}
	})
	z.start(t)
	c.start()
	return c
}

// configure creates count nodes and their properties files. The lines callback returns the settings
// that are specific to a node.
func (c *cluster) configure(count int, lines func(id int) []string) {
	t := c.t
	t.Helper()
	dir := t.TempDir()
	c.nodes = make([]*node, count+1)
	for id := 1; id <= count; id++ {
		n := &node{
			id: id, host: c.net.hosts[id], program: []string{kit.Binary(t), "server-start"},
			config: filepath.Join(dir, fmt.Sprintf("server%d.properties", id)),
		}
		all := append(lines(id),
			"log.dirs="+filepath.Join(dir, fmt.Sprintf("data%d", id)),
			// Only a timeout reveals that a node is paused or cut off. Short timeouts keep the test
			// fast.
			"broker.session.timeout.ms=3000",
			"broker.heartbeat.interval.ms=500",
			"replica.lag.time.max.ms=3000",
			"group.initial.rebalance.delay.ms=0",
			"offsets.topic.num.partitions=3",
			"transaction.state.log.num.partitions=3",
			"transaction.abort.timed.out.transaction.cleanup.interval.ms=1000",
			"default.replication.factor=3",
			"min.insync.replicas=2",
			"log.segment.bytes=1048576", // segments roll while faults happen
		)
		if err := os.WriteFile(n.config, []byte(strings.Join(append(all, c.extra...), "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		c.nodes[id] = n
	}
}

// size returns the number of brokers.
func (c *cluster) size() int { return len(c.nodes) - 1 }

// start starts the nodes, and creates the test's topic with a replica on each.
func (c *cluster) start() {
	t := c.t
	t.Helper()
	t.Cleanup(func() {
		for _, n := range c.nodes[1:] {
			if t.Failed() {
				t.Logf("log of node %d:\n%s", n.id, n.lastLines())
			}
		}
	})
	for _, n := range c.nodes[1:] {
		n.start(t)
	}
	c.client = kit.Client(t, "", c.options()...)
	c.admin = kadm.NewClient(c.client)
	kit.Until(t, "the topic is created", func() bool {
		_, err := c.admin.CreateTopic(kit.Context(t), partitions, int16(c.size()), nil, topic)
		return err == nil || errors.Is(err, kerr.TopicAlreadyExists)
	})
	c.awaitWhole()
}

// options returns the client options for connecting to this cluster, followed by the given options.
func (c *cluster) options(more ...kgo.Opt) []kgo.Opt {
	usual := []kgo.Opt{kgo.SeedBrokers(c.seeds()...)}
	if c.distant {
		// Apache Kafka often refuses the first write of a transaction when its coordinator is far
		// away. By default the client would then wait for 5 s.
		usual = append(usual, kgo.MetadataMinAge(100*time.Millisecond))
	}
	return slices.Concat(usual, c.login, more)
}

func (c *cluster) seeds() []string {
	var all []string
	for _, n := range c.nodes[1:] {
		all = append(all, n.host.addr.String()+":9092")
	}
	return all
}

// leader returns the id of the partition's leader, or 0 if there is none or the request fails.
func (c *cluster) leader(partition int32) int {
	m, err := c.admin.Metadata(kit.Context(c.t), topic)
	if err != nil {
		return 0
	}
	return max(0, int(m.Topics[topic].Partitions[partition].Leader))
}

func (c *cluster) controller() int {
	if c.zooKeeper != nil {
		return c.controllerByZooKeeper()
	}
	req := kmsg.NewPtrDescribeQuorumRequest()
	t := kmsg.NewDescribeQuorumRequestTopic()
	t.Topic, t.Partitions = "__cluster_metadata", []kmsg.DescribeQuorumRequestTopicPartition{{}}
	req.Topics = append(req.Topics, t)
	resp, err := req.RequestWith(kit.Context(c.t), c.client)
	if err != nil || len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		return 0
	}
	return max(0, int(resp.Topics[0].Partitions[0].LeaderID))
}

// controllerByZooKeeper returns the broker id in the znode /controller, or 0 if it cannot be read.
func (c *cluster) controllerByZooKeeper() int {
	conn, err := zookeeper.Dial(address(zooKeeperHost).String()+":2181", zookeeper.Hello{TimeoutMs: 2000})
	if err != nil {
		return 0
	}
	defer conn.Close()
	m, err := conn.Do(zookeeper.Read(zookeeper.OpGetData, "/controller", false))
	if err != nil || m.Err != 0 {
		return 0
	}
	_, rest, _ := strings.Cut(string(m.Body), `"brokerid":`)
	id := 0
	_, _ = fmt.Sscanf(rest, "%d", &id)
	_, _ = conn.Do(zookeeper.Bare(zookeeper.OpCloseSession))
	return id
}

// awaitWhole waits until all replicas are in sync, and returns how long that took.
func (c *cluster) awaitWhole() time.Duration {
	c.t.Helper()
	began := time.Now()
	kit.Eventually(c.t, func() error { return kit.Whole(kit.Context(c.t), c.admin, c.size()) })
	return time.Since(began)
}

func (n *node) start(t testing.TB) {
	t.Helper()
	cmd := command(n.host, slices.Concat(n.program, []string{n.config})...)
	cmd.Stdout, cmd.Stderr = &n.log, &n.log
	if n.process == nil {
		kit.KeepIfFailed(t, fmt.Sprint("node ", n.id), n.log.String)
	}
	process := kit.StartProcess(t, cmd)
	n.process = process
	// Cleanups run in reverse order, so this one runs before the process is killed.
	t.Cleanup(func() {
		if t.Failed() && n.process == process {
			t.Logf("node %d %s", n.id, n.explain())
		}
	})
}

// explain describes the node's process for a failure report. If the process has exited, it returns
// the exit status. Otherwise it sends SIGQUIT and returns the goroutine dump, because the log does
// not show why a node hangs.
func (n *node) explain() string {
	select {
	case <-n.process.Done():
		return fmt.Sprint("has ended: ", n.process.Cmd.ProcessState)
	default:
	}
	n.logEnd = len(n.log.String())
	n.signal(syscall.SIGQUIT)
	n.signal(syscall.SIGCONT)
	if filepath.Base(n.program[0]) == "java" { // Java prints its threads and goes on
		n.signal(syscall.SIGTERM)
	}
	select {
	case <-n.process.Done():
		return "was running:\n" + n.log.String()[n.logEnd:]
	case <-time.After(kit.Patience):
		return "does not end at SIGQUIT"
	}
}

func (n *node) signal(s syscall.Signal) { _ = n.process.Cmd.Process.Signal(s) }

// stop sends SIGTERM to the node, and waits for it to exit.
func (n *node) stop(t testing.TB) {
	t.Helper()
	n.signal(syscall.SIGTERM)
	n.process.Wait(t)
}

func (n *node) lastLines() string {
	text := n.log.String()
	if n.logEnd > 0 {
		text = text[:n.logEnd]
	}
	lines := strings.Split(text, "\n")
	return strings.Join(lines[max(0, len(lines)-80):], "\n")
}
