package node

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"gregor/internal/base/logging"
	"gregor/internal/config"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// cluster is a set of nodes of one quorum, all in this process. They share nothing but the network.
type cluster struct {
	t       *testing.T
	dir     string
	ports   []int // the port of each node's controller listener
	clients []int
	extra   []string
	own     map[int][]string // additional settings for individual nodes
	hooks   Hooks
	dial    func(context.Context, string) (net.Conn, error) // nil for TCP
	nodes   []*Node
}

// newCluster creates a cluster of combined nodes 1 to n, without starting them.
func newCluster(t *testing.T, n int, extra ...string) *cluster {
	t.Helper()
	c := &cluster{t: t, dir: t.TempDir(), extra: extra, nodes: make([]*Node, n)}
	for range n {
		port := kit.FreePort(t)
		c.ports = append(c.ports, port)
		c.clients = append(c.clients, port+1)
	}
	return c
}

func (c *cluster) props(id int) []string {
	var voters []string
	for i, port := range c.ports {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.1:%d", i+1, port))
	}
	return append([]string{
		"process.roles=broker,controller", fmt.Sprintf("node.id=%d", id), "controller.listener.names=CONTROLLER",
		fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d", c.clients[id-1], c.ports[id-1]),
		"controller.quorum.voters=" + strings.Join(voters, ","),
		"log.dirs=" + filepath.Join(c.dir, fmt.Sprint(id)),
	}, append(slices.Clone(c.extra), c.own[id]...)...)
}

// start starts one node.
func (c *cluster) start(id int, extra ...string) (*Node, error) {
	m := map[string]string{"group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "3"}
	if err := config.Override(m, append(c.props(id), extra...)); err != nil {
		return nil, err
	}
	v, _, err := config.ParseBroker(m)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), kit.Patience)
	defer cancel()
	return Start(ctx, Options{
		Config: v, Hooks: c.hooks, Dial: c.dial, Logs: logging.New(prefixed{fmt.Sprintf("%d ", id), c.t}, slog.LevelInfo),
	})
}

// run starts all nodes that are not running.
func (c *cluster) run() {
	c.t.Helper()
	var wg sync.WaitGroup
	for i := range c.nodes {
		if c.nodes[i] != nil {
			continue
		}
		wg.Go(func() {
			n, err := c.start(i + 1)
			if err != nil {
				c.t.Errorf("node %d: %v", i+1, err)
				return
			}
			c.nodes[i] = n
			c.t.Cleanup(func() { stop(c.t, n) })
		})
	}
	wg.Wait()
	if c.t.Failed() {
		c.t.FailNow()
	}
}

func (c *cluster) stop(id int) {
	stop(c.t, c.nodes[id-1])
	c.nodes[id-1] = nil
}

func (c *cluster) seeds() (addrs []string) {
	for _, port := range c.clients {
		addrs = append(addrs, fmt.Sprintf("127.0.0.1:%d", port))
	}
	return addrs
}

func (c *cluster) client(opts ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	return kit.Client(c.t, "", append([]kgo.Opt{kgo.SeedBrokers(c.seeds()...)}, opts...)...)
}

// prefixed writes the log of a node to the test's log.
type prefixed struct {
	prefix string
	t      *testing.T
}

func (p prefixed) Write(b []byte) (int, error) {
	_, err := fmt.Fprint(p.t.Output(), p.prefix, string(b))
	return len(b), err
}

// TestThreeEmptyNodesFormACluster starts a cluster with empty directories. The nodes agree on a
// cluster id, replicate records, and continue without one of them.
func TestThreeEmptyNodesFormACluster(t *testing.T) {
	t.Parallel()
	ctx := kit.Context(t)
	c := newCluster(t, 3)
	c.run()
	for _, n := range c.nodes {
		if n.ClusterID() != c.nodes[0].ClusterID() {
			t.Errorf("node %d is in cluster %s, node 1 in %s", n.NodeID(), n.ClusterID(), c.nodes[0].ClusterID())
		}
	}
	cl := c.client(kgo.RequiredAcks(kgo.AllISRAcks()))
	adm := kadm.NewClient(cl)
	created, err := adm.CreateTopic(ctx, 3, 3, map[string]*string{"min.insync.replicas": kadm.StringPtr("2")}, "t")
	if err != nil {
		t.Fatal(err, created.ErrMessage)
	}
	for i := range 100 {
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: fmt.Append(nil, i)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	c.stop(1)
	for i := range 100 {
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: fmt.Append(nil, 100+i)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	c.run()
	reader := c.client(kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	seen := map[string]bool{}
	for len(seen) < 200 {
		f := reader.PollFetches(ctx)
		if err := f.Err(); err != nil {
			t.Fatal(err)
		}
		f.EachRecord(func(r *kgo.Record) { seen[string(r.Value)] = true })
	}
}

// Three brokers find three dedicated controllers through controller.quorum.bootstrap.servers. The
// cluster must keep working while each controller is stopped in turn.
func TestDedicatedBrokersSurviveTheStopOfEachController(t *testing.T) {
	t.Parallel()
	ctx := kit.Context(t)
	c := newCluster(t, 6)
	var voters, servers []string
	for i := range 3 {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.1:%d", i+1, c.ports[i]))
		servers = append(servers, fmt.Sprintf("127.0.0.1:%d", c.ports[i]))
	}
	c.own = map[int][]string{}
	for id := 1; id <= 6; id++ {
		if id <= 3 {
			c.own[id] = []string{
				"process.roles=controller", fmt.Sprintf("listeners=CONTROLLER://127.0.0.1:%d", c.ports[id-1]),
				"controller.quorum.voters=" + strings.Join(voters, ","),
			}
		} else {
			c.own[id] = []string{
				"process.roles=broker", fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:%d", c.clients[id-1]),
				"controller.quorum.bootstrap.servers=" + strings.Join(servers, ","), "controller.quorum.voters=",
			}
		}
	}
	c.run()
	cl := c.client(kgo.SeedBrokers(c.seeds()[3:]...), kgo.RequiredAcks(kgo.AllISRAcks()))
	adm := kadm.NewClient(cl)
	if _, err := adm.CreateTopic(ctx, 3, 3, nil, "t"); err != nil {
		t.Fatal(err)
	}
	// Retry, because the answering broker may not know yet that all brokers have started.
	kit.Eventually(t, func() error {
		brokers, err := adm.ListBrokers(ctx)
		if err != nil || !slices.Equal(brokers.NodeIDs(), []int32{4, 5, 6}) {
			return fmt.Errorf("brokers %v, %v", brokers.NodeIDs(), err)
		}
		return nil
	})
	produce := func(n int) {
		for i := range n {
			if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: fmt.Append(nil, i)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	produce(20)
	for id := 1; id <= 3; id++ { // each controller in turn, so the active one is stopped too
		c.stop(id)
		if _, err := adm.CreateTopic(ctx, 1, 3, nil, fmt.Sprintf("without-%d", id)); err != nil {
			t.Error(err)
		}
		produce(5)
		c.run()
	}
	for id := 4; id <= 6; id++ {
		c.stop(id)
		produce(5)
		c.run()
	}
}
