package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/base/logging"
	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/controller/forward"
	"gregor/internal/network/peer"
	"gregor/internal/node/membership"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/zookeeper"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// keeper is a ZooKeeper server in this process.
type keeper struct {
	*zookeeper.Server
	t    *testing.T
	dir  string
	port int
}

func startZooKeeper(t *testing.T) *keeper {
	t.Helper()
	z := &keeper{t: t, dir: t.TempDir(), port: kit.FreePort(t)}
	z.start()
	t.Cleanup(z.end)
	return z
}

func (z *keeper) start() {
	z.t.Helper()
	var err error
	if z.Server, err = zookeeper.Start(z.t.Context(), zookeeper.Config{
		DataDir: z.dir, ClientPort: z.port, ClientPortAddress: "127.0.0.1",
		TickTime: 200 * time.Millisecond, MaxSessionTimeout: time.Minute, PreAllocBytes: 1 << 20,
	},
		logging.New(z.t.Output(), slog.LevelWarn).Part("server")); err != nil {
		z.t.Fatal(err)
	}
	z.port = z.Addr().(*net.TCPAddr).Port
}

func (z *keeper) end() {
	ctx, cancel := context.WithTimeout(context.Background(), kit.Patience)
	defer cancel()
	if err := z.Close(ctx); err != nil {
		z.t.Error(err)
	}
}

func (z *keeper) connect() string { return fmt.Sprintf("zookeeper.connect=127.0.0.1:%d", z.port) }

// cable carries a node's outgoing connections. A test can use it to make one address unreachable.
type cable struct {
	mu   sync.Mutex
	cut  string // address that cannot be reached
	open map[net.Conn]string

	silence sync.RWMutex // a test locks this to hold back all outgoing data
}

type cableEnd struct {
	net.Conn
	cable *cable
}

func (e cableEnd) Write(b []byte) (int, error) {
	e.cable.silence.RLock()
	defer e.cable.silence.RUnlock()
	return e.Conn.Write(b)
}

func (c *cable) dial(ctx context.Context, addr string) (net.Conn, error) {
	c.mu.Lock()
	cut := c.cut == addr
	c.mu.Unlock()
	if cut {
		<-ctx.Done() // packets are dropped without an error
		return nil, ctx.Err()
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cut == addr { // pulled during the dial, when pull could not yet find this connection
		_ = conn.Close()
		return nil, net.ErrClosed
	}
	if c.open == nil {
		c.open = map[net.Conn]string{}
	}
	c.open[conn] = addr
	return cableEnd{conn, c}, nil
}

func (c *cable) pull(addr string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut = addr
	for conn, to := range c.open {
		if to == addr {
			_ = conn.Close()
			delete(c.open, conn)
		}
	}
}

// startOver starts a node that connects to others through c.
func startOver(t *testing.T, c *cable, dir string, props ...string) (*Node, error) {
	t.Helper()
	m := map[string]string{
		"listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": dir,
		"group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "3",
	}
	if err := config.Override(m, props); err != nil {
		t.Fatal(err)
	}
	v, _, err := config.ParseBroker(m)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Config: v, Logs: logging.New(t.Output(), slog.LevelInfo)}
	if c != nil {
		o.Dial = peer.Dialer(c.dial)
	}
	n, err := Start(t.Context(), o)
	if err == nil {
		t.Cleanup(func() { stop(t, n) })
	}
	return n, err
}

// Three brokers form a cluster on ZooKeeper, without KRaft controllers. Metadata responses name the
// broker that is the controller, and the other brokers reach it at its ordinary listener. The KRaft
// quorum APIs are not served.
func TestThreeBrokersFormAClusterOnZooKeeper(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t)
	var nodes []*Node
	for i := range 3 {
		nodes = append(nodes, run(t, t.TempDir(), z.connect(), fmt.Sprintf("broker.id=%d", i)))
	}
	ctx := kit.Context(t)
	cl := kit.Client(t, nodes[2].Addr(""), kgo.RequiredAcks(kgo.AllISRAcks()))
	adm := kadm.NewClient(cl)
	if _, err := adm.CreateTopic(ctx, 3, 3, nil, "t"); err != nil {
		t.Fatal(err)
	}
	for i := range 30 {
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: int32(i % 3), Value: fmt.Append(nil, i)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	if got := readGroup(t, nodes[1], 30); len(got) != 30 {
		t.Errorf("read %d values", len(got))
	}
	m, err := adm.Metadata(ctx)
	if err != nil || m.Controller != 0 || len(m.Brokers) != 3 || m.Cluster != nodes[0].ClusterID() {
		t.Errorf("%+v %v", m, err)
	}
	versions := kversion.Versions{}
	resp, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, cl)
	if err != nil {
		t.Fatal(err)
	}
	versions = *kversion.FromApiVersionsResponse(resp)
	for key, want := range map[kmsg.Key]bool{
		kmsg.DescribeQuorum: false, kmsg.AddRaftVoter: false, kmsg.DescribeTopicPartitions: false,
		kmsg.AlterPartition: true, kmsg.Envelope: true, kmsg.Metadata: true,
	} {
		if versions.HasKey(int16(key)) != want {
			t.Errorf("%s served: %v", key.Name(), !want)
		}
	}
	if slices.ContainsFunc(resp.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
		return f.Name == "eligible.leader.replicas.version"
	}) {
		t.Error("eligible leader replicas are enabled")
	}
	for _, n := range nodes {
		meta, err := logfile.ReadMetaProperties(vfs.OS{}, n.Config().LogDirs()[0])
		if err != nil || meta.Version != 0 || meta.NodeID != n.NodeID() || meta.ClusterID != nodes[0].ClusterID() {
			t.Errorf("meta.properties: %+v %v", meta, err)
		}
		if _, err := os.Stat(filepath.Join(n.Config().LogDirs()[0], "__cluster_metadata-0")); err == nil {
			t.Error("a metadata log exists on disk")
		}
	}
	// Shut down the controller cleanly. Another broker takes over before the shutdown ends, so
	// creating a topic works right away.
	stop(t, nodes[0])
	if _, err := adm.CreateTopic(ctx, 1, 2, nil, "u"); err != nil {
		t.Error(err)
	}
}

// A single broker with the default server.properties of Apache Kafka 3.9 must be able to serve a
// consumer group.
func TestStockPropertiesServe(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t)
	n := run(t, t.TempDir(), z.connect(), "broker.id=0", "offsets.topic.replication.factor=1", "transaction.state.log.replication.factor=1",
		"transaction.state.log.min.isr=1", "zookeeper.connection.timeout.ms=18000")
	cl := kit.Client(t, n.Addr(""))
	if _, err := kadm.NewClient(cl).CreateTopic(kit.Context(t), 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	if err := cl.ProduceSync(kit.Context(t), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if got := readGroup(t, n, 1); len(got) != 1 {
		t.Errorf("%q", got)
	}
}

// A broker without a configured id must get one above reserved.broker.max.id, and keep it across
// restarts.
func TestBrokerIDIsGenerated(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t)
	dirs := []string{t.TempDir(), t.TempDir()}
	for round := range 2 {
		var nodes []*Node
		for i, dir := range dirs {
			n := run(t, dir, z.connect(), "broker.id=-1", "reserved.broker.max.id=100")
			if want := int32(101 + i); n.NodeID() != want || n.Config().Int32("broker.id") != want {
				t.Errorf("round %d: broker %d, configured %d, want %d", round, n.NodeID(), n.Config().Int32("broker.id"), want)
			}
			nodes = append(nodes, n)
		}
		for _, n := range nodes {
			stop(t, n)
		}
	}
}

// TestDirectoryOfAnotherZooKeeperIsRefused starts a broker whose log directory already has a
// cluster id. If ZooKeeper has a different cluster id, or none, the broker must refuse to start and
// leave the directory unchanged.
func TestDirectoryOfAnotherZooKeeperIsRefused(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t)
	dir := t.TempDir()
	first := run(t, dir, z.connect(), "broker.id=0")
	stop(t, first)
	before, err := os.ReadFile(logfile.MetaPropertiesPath(dir))
	if err != nil {
		t.Fatal(err)
	}
	_, err = start(t, dir, z.connect()+"/empty", "broker.id=0")
	if !errors.Is(err, membership.ErrIdentity) || !strings.Contains(err.Error(), "has no cluster") ||
		!strings.Contains(err.Error(), first.ClusterID()) {
		t.Errorf("an empty ZooKeeper: %v", err)
	}
	other := run(t, t.TempDir(), z.connect()+"/other", "broker.id=0")
	_, err = start(t, dir, z.connect()+"/other", "broker.id=1")
	if err == nil || !strings.Contains(err.Error(), "belongs to node 0") {
		t.Errorf("another node: %v", err)
	}
	_, err = start(t, dir, z.connect()+"/other", "broker.id=0")
	if !errors.Is(err, membership.ErrIdentity) || !strings.Contains(err.Error(), other.ClusterID()) ||
		!strings.Contains(err.Error(), "correct zookeeper.connect") {
		t.Errorf("another cluster: %v", err)
	}
	if after, err := os.ReadFile(logfile.MetaPropertiesPath(dir)); err != nil || string(after) != string(before) {
		t.Errorf("meta.properties was %s and is %s, %v", before, after, err)
	}
}

// A starting broker must wait for ZooKeeper, and give up after zookeeper.connection.timeout.ms.
func TestStartsBeforeZooKeeper(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t)
	z.end()
	began := time.Now()
	_, err := start(t, t.TempDir(), z.connect(), "broker.id=0", "zookeeper.connection.timeout.ms=300")
	if err == nil || !strings.Contains(err.Error(), "zookeeper.connection.timeout.ms") ||
		!strings.Contains(err.Error(), fmt.Sprint(z.port)) {
		t.Errorf("no ZooKeeper: %v", err)
	}
	kit.AtMost(t, "the failed start", time.Since(began), 5*time.Second)
	started, dir, connect := make(chan error, 1), t.TempDir(), z.connect()
	go func() {
		_, err := start(t, dir, connect, "broker.id=0", "zookeeper.connection.timeout.ms=60000")
		started <- err
	}()
	z.start()
	if err := kit.Receive(t, "the start of the broker", started); err != nil {
		t.Error(err)
	}
}

// Only the active controller loses its ZooKeeper connection. When its session expires, another
// broker takes over. The old controller must be unable to change the metadata, and must step down
// once it learns of the new one. Producing must work throughout.
func TestControllerWithoutZooKeeperIsReplaced(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t)
	cables := make([]*cable, 3)
	nodes := make([]*Node, 3)
	for i := range nodes {
		cables[i] = &cable{}
		var err error
		if nodes[i], err = startOver(t, cables[i], t.TempDir(), z.connect(),
			fmt.Sprintf("broker.id=%d", i), "zookeeper.session.timeout.ms=3000"); err != nil {
			t.Fatal(err)
		}
	}
	ctx := kit.Context(t)
	cl := kit.Client(t, nodes[0].Addr(""), kgo.RequiredAcks(kgo.AllISRAcks()))
	if _, err := kadm.NewClient(cl).CreateTopic(ctx, 1, 3, nil, "t"); err != nil {
		t.Fatal(err)
	}
	produce := func() {
		t.Helper()
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	produce()
	addr := strings.TrimPrefix(z.connect(), "zookeeper.connect=")
	cables[0].pull(addr)
	kit.Eventually(t, func() error {
		produce()
		for i, n := range nodes[1:] {
			if leader := n.plane.Controller().Leader(); leader == 0 || leader < 0 {
				return fmt.Errorf("broker %d says that the controller is %d", i+1, leader)
			}
		}
		return nil
	})
	// A new controller has been elected, so the old controller's writes must now fail.
	lost, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	_, err := forward.Ask[*kmsg.CreateTopicsResponse](lost, nodes[0].plane.Controller(), &kmsg.CreateTopicsRequest{
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "never", NumPartitions: 1, ReplicationFactor: 1}},
	})
	cancel()
	if err == nil {
		t.Error("a controller created a topic after its session had expired")
	}
	cables[0].pull("")
	kit.Eventually(t, func() error {
		produce()
		if leader := nodes[0].plane.Controller().Leader(); leader != nodes[1].plane.Controller().Leader() {
			return fmt.Errorf("the controller is %d here, %d there", leader, nodes[1].plane.Controller().Leader())
		}
		return nil
	})
	if _, err := kadm.NewClient(kit.Client(t, nodes[0].Addr(""))).CreateTopic(ctx, 1, 3, nil, "u"); err != nil {
		t.Error(err)
	}
	kit.Eventually(t, func() error {
		topics, err := kadm.NewClient(kit.Client(t, nodes[1].Addr(""))).ListTopics(ctx)
		if topics.Has("never") || !topics.Has("u") {
			err = fmt.Errorf("topics %v, %w", topics.Names(), err)
		}
		return err
	})
}

// One broker loses its ZooKeeper connection. It still reaches the controller, but receives no
// metadata. So it must be fenced until it reconnects. If all brokers lose ZooKeeper together, none
// may be fenced, during or after the outage.
func TestBrokerWithoutZooKeeperIsFenced(t *testing.T) {
	t.Parallel()
	const session = 3 * time.Second
	z := startZooKeeper(t)
	cables := make([]*cable, 3)
	nodes := make([]*Node, 3)
	for i := range nodes {
		cables[i] = &cable{}
		var err error
		if nodes[i], err = startOver(t, cables[i], t.TempDir(), z.connect(), fmt.Sprintf("broker.id=%d", i),
			fmt.Sprintf("zookeeper.session.timeout.ms=%d", session.Milliseconds()), "broker.heartbeat.interval.ms=100"); err != nil {
			t.Fatal(err)
		}
	}
	ctx := kit.Context(t)
	cl := kit.Client(t, nodes[0].Addr(""), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.MetadataMinAge(10*time.Millisecond))
	adm := kadm.NewClient(cl)
	if _, err := adm.CreateTopic(ctx, 3, 3, nil, "t"); err != nil {
		t.Fatal(err)
	}
	epochs := func() (text string) {
		for _, p := range nodes[0].Image().Topic("t").Partitions {
			text += fmt.Sprintf("%d at %d, ISR %v; ", p.Leader, p.LeaderEpoch, p.ISR)
		}
		return text
	}
	broker := func(id int32) error {
		for _, n := range nodes {
			if b := n.Image().Broker(id); b.Fenced {
				return fmt.Errorf("broker %d reports that broker %d is fenced", n.NodeID(), id)
			}
		}
		return nil
	}
	produce := func() {
		t.Helper()
		if err := cl.ProduceSync(kit.Context(t), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	produce()
	kit.Eventually(t, func() error { // all brokers have the topic
		for _, n := range nodes {
			if o := n.Image().Offset(); o != nodes[0].Image().Offset() {
				return fmt.Errorf("broker %d has read the metadata up to %d", n.NodeID(), o)
			}
		}
		return nil
	})
	// Stop ZooKeeper, so that all brokers are without it for two session timeouts.
	before := epochs()
	z.end()
	began := time.Now()
	kit.Until(t, "two session timeouts have passed", func() bool {
		produce()
		return time.Since(began) >= 2*session
	})
	z.start()
	if _, err := adm.CreateTopic(kit.Context(t), 1, 3, nil, "u"); err != nil {
		t.Fatal(err)
	}
	if after := epochs(); after != before {
		t.Errorf("leaders were %s and are %s", before, after)
	}
	// One broker loses ZooKeeper.
	cables[1].pull(strings.TrimPrefix(z.connect(), "zookeeper.connect="))
	kit.Eventually(t, func() error {
		if b := nodes[0].Image().Broker(1); !b.Fenced {
			return errors.New("broker 1 is not fenced")
		}
		for _, p := range nodes[0].Image().Topic("t").Partitions {
			if p.Leader == 1 || slices.Contains(p.ISR, 1) {
				return fmt.Errorf("broker 1 is still a leader or in the ISR: %s", epochs())
			}
		}
		return nil
	})
	for range 10 {
		produce()
	}
	cables[1].pull("")
	kit.Eventually(t, func() error {
		for _, p := range nodes[0].Image().Topic("t").Partitions {
			if len(p.ISR) != 3 {
				return errors.New(epochs())
			}
		}
		return broker(1)
	})
}

// TestControllerAnswersOnlyOnTheControlPlaneListener: if control.plane.listener.name is set, the
// controller answers brokers only there.
func TestControllerAnswersOnlyOnTheControlPlaneListener(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t)
	props := func(id int) []string {
		return []string{z.connect(), fmt.Sprintf("broker.id=%d", id), "listeners=PLAINTEXT://127.0.0.1:0,CONTROL://127.0.0.1:0",
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROL:PLAINTEXT", "control.plane.listener.name=CONTROL"}
	}
	first := run(t, t.TempDir(), props(0)...)
	second := run(t, t.TempDir(), props(1)...)
	if _, err := kadm.NewClient(kit.Client(t, second.Addr(""))).CreateTopic(kit.Context(t), 1, 2, nil, "t"); err != nil {
		t.Error(err)
	}
	for name, served := range map[string]bool{"PLAINTEXT": false, "CONTROL": true} {
		c, err := peer.Dial(kit.Context(t), peer.Options{Addr: first.Addr(name), ClientID: "test"})
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.Do(kit.Context(t), &kmsg.BrokerHeartbeatRequest{BrokerID: 1, BrokerEpoch: -5})
		if (err == nil) != served {
			t.Errorf("a heartbeat at %s: %v", name, err)
		}
		c.Close()
	}
}

// TestClosesWithoutZooKeeper: a broker that stops while ZooKeeper is unreachable does not wait for
// it, and leaves no goroutine.
func TestClosesWithoutZooKeeper(t *testing.T) {
	z := startZooKeeper(t)
	before := runtime.NumGoroutine()
	n, err := start(t, t.TempDir(), z.connect(), "broker.id=0")
	if err != nil {
		t.Fatal(err)
	}
	z.end()
	began := time.Now()
	stop(t, n)
	kit.AtMost(t, "Close", time.Since(began), 4*time.Second)
	awaitGoroutines(t, before)
}
