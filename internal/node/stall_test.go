package node

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// sickDisks injects disk faults: writes to selected files hang, or fail with ENOSPC.
type sickDisks struct {
	hook atomic.Pointer[func(vfs.Op, string) error]
}

func (d *sickDisks) wrap(below vfs.FS) vfs.FS {
	return &vfs.Fault{FS: below, Hook: func(op vfs.Op, name string) error {
		if hook := d.hook.Load(); hook != nil && op.Changes() {
			return (*hook)(op, name)
		}
		return nil
	}}
}

func (d *sickDisks) hang(t *testing.T, prefix string) (heal func()) {
	hung, heal := context.WithCancel(t.Context())
	d.hook.Store(new(func(_ vfs.Op, name string) error {
		if strings.HasPrefix(name, filepath.ToSlash(prefix)) {
			<-hung.Done()
		}
		return nil
	}))
	return heal
}

func (d *sickDisks) fill(_ *testing.T, prefix string) (heal func()) {
	d.hook.Store(new(func(op vfs.Op, name string) error {
		if strings.HasPrefix(name, filepath.ToSlash(prefix)) && op == vfs.OpWrite {
			return vfs.ErrNoSpace
		}
		return nil
	}))
	return func() { d.hook.Store(nil) }
}

// startOnSickDisks starts a cluster whose disks can be made to fail. The voters are both broker and
// controller, and the observers are only brokers.
func startOnSickDisks(t *testing.T, voters, observers int) (*cluster, *sickDisks) {
	c, disks := newCluster(t, voters, "broker.session.timeout.ms=4000", "broker.heartbeat.interval.ms=200"), &sickDisks{}
	c.hooks.Disk = disks.wrap
	c.run()
	for id := voters + 1; id <= voters+observers; id++ {
		c.addObserver(id)
	}
	return c, disks
}

func (c *cluster) addObserver(id int) *Node {
	n, err := c.start(1, "process.roles=broker", fmt.Sprint("node.id=", id), "listeners=PLAINTEXT://127.0.0.1:0",
		"log.dirs="+filepath.Join(c.dir, fmt.Sprint(id)))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { stop(c.t, n) })
	c.nodes = append(c.nodes, n)
	return n
}

// activeFirst returns the nodes with the active controller in front.
func activeFirst(t *testing.T, nodes []*Node) []*Node {
	i := -1
	kit.Until(t, "a node is the active controller", func() bool {
		i = slices.IndexFunc(nodes, (*Node).IsActiveController)
		return i >= 0
	})
	return slices.Concat(nodes[i:i+1], nodes[:i], nodes[i+1:])
}

func metadataLogOf(n *Node) string {
	return filepath.Join(n.Config().MetadataDir(), "__cluster_metadata-0")
}

// requestTopic sends CreateTopics for a topic with one partition, whose replicas are on the given
// nodes. It does not wait for the response.
func requestTopic(t *testing.T, via *Node, name string, on ...*Node) {
	var replicas []int32
	for _, n := range on {
		replicas = append(replicas, n.NodeID())
	}
	via.sendToController(t.Context(), &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: name, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
	}}}, func(kmsg.Response) {})
}

// awaitNamedLeader polls a node with Metadata requests until it reports the given leader for the
// topic's only partition.
func awaitNamedLeader(t *testing.T, via *Node, topic string, leader *Node) {
	t.Helper()
	client := kit.Client(t, via.Addr(""))
	kit.Eventually(t, func() error {
		req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
		resp, err := req.RequestWith(t.Context(), client.SeedBrokers()[0])
		if err != nil {
			return err
		}
		if got := resp.Topics[0].Partitions; len(got) == 0 || got[0].Leader != leader.NodeID() {
			return fmt.Errorf("node %d names the partitions %+v of %s, want leader %d", via.NodeID(), got, topic, leader.NodeID())
		}
		return nil
	})
}

func reportsStall(n *Node) bool {
	return slices.ContainsFunc(n.Problems(), func(p health.Problem) bool { return p.Kind == health.MetadataStalled })
}

// hungPublisher accepts the first metadata image, and blocks on later ones until ctx is cancelled.
type hungPublisher struct {
	ctx   context.Context
	first sync.Once
}

func (p *hungPublisher) Publish(*metadata.Delta, *metadata.Image) {
	isFirst := false
	p.first.Do(func() { isFirst = true })
	if !isFirst {
		<-p.ctx.Done()
	}
}

func TestHungBrokerOfTheActiveControllerHoldsUpNoOtherBroker(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) []*Node{
		"controllers": func(t *testing.T) []*Node {
			c, _ := startOnSickDisks(t, 3, 0)
			return c.nodes
		},
		"ZooKeeper": func(t *testing.T) (nodes []*Node) {
			z := startZooKeeper(t)
			for id := range 2 {
				n, err := startOver(t, nil, t.TempDir(), z.connect(), fmt.Sprint("broker.id=", id))
				if err != nil {
					t.Fatal(err)
				}
				nodes = append(nodes, n)
			}
			return nodes
		},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := activeFirst(t, start(t))
			sick, healthy := nodes[0], nodes[1]
			if err := sick.plane.Controller().AddPublisher(t.Context(), &hungPublisher{ctx: t.Context()}); err != nil {
				t.Fatal(err)
			}
			requestTopic(t, healthy, "orders", healthy)
			awaitNamedLeader(t, healthy, "orders", healthy)
			if err := healthy.awaitMetadata(kit.Context(t)); err != nil {
				t.Fatalf("a heartbeat of the healthy broker is not answered: %v", err)
			}
			kit.CreateTopic(t, healthy.Addr(""), "another", 1)
		})
	}
}

func TestNodeThatCannotWriteItsMetadataLogStepsBackAndReturns(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name   string
		node   int // 0: the active controller; 1: another voter; 3: an observer
		sicken func(*sickDisks, *testing.T, string) func()
		idle   bool
	}{
		{"hung leader", 0, (*sickDisks).hang, false},
		{"hung idle leader", 0, (*sickDisks).hang, true},
		{"full follower", 1, (*sickDisks).fill, false},
		{"full observer", 3, (*sickDisks).fill, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			if test.idle {
				kit.SoakOnly(t)
			}
			t.Parallel()
			c, disks := startOnSickDisks(t, 3, 1)
			nodes := activeFirst(t, c.nodes)
			sick := nodes[test.node]
			// Use the node that is not a voter, unless it is the one with the faulty disk.
			healthy := slices.Delete(nodes, test.node, test.node+1)[2]
			requestTopic(t, healthy, "orders", sick, healthy)
			awaitNamedLeader(t, sick, "orders", sick)
			heal := test.sicken(disks, t, metadataLogOf(sick))
			if !test.idle {
				requestTopic(t, healthy, "another", healthy)
			}
			awaitNamedLeader(t, healthy, "orders", healthy)
			awaitNamedLeader(t, sick, "orders", healthy)
			if err := sick.Ready(false); err == nil || !reportsStall(sick) || sick.IsActiveController() {
				t.Errorf("got readiness %v, the problems %v and active=%t, want an error, a stall and false",
					err, sick.Problems(), sick.IsActiveController())
			}
			produce := &kmsg.ProduceRequest{
				Version: 7, Acks: 1, Topics: []kmsg.ProduceRequestTopic{
					{Topic: "orders", Partitions: make([]kmsg.ProduceRequestTopicPartition, 1)},
				},
			}
			if got := kit.Do[*kmsg.ProduceResponse](kit.Dial(t, sick.Addr("")), produce).
				Topics[0].Partitions[0].ErrorCode; got != kerr.NotLeaderForPartition.Code {
				t.Errorf("the fenced broker answers Produce with %v, want NOT_LEADER_FOR_PARTITION", kerr.ErrorForCode(got))
			}
			kit.Produce(t, kit.Client(t, sick.Addr("")), &kgo.Record{Topic: "orders"})
			heal()
			kit.Eventually(t, func() error { return sick.Ready(true) })
			kit.Until(t, "the problem has ended", func() bool { return !reportsStall(sick) })
		})
	}
}

func TestOnlyNodeServesReadsWhileItsMetadataLogFindsNoSpace(t *testing.T) {
	t.Parallel()
	c, disks := startOnSickDisks(t, 1, 0)
	n := c.nodes[0]
	kit.CreateTopic(t, n.Addr(""), "orders", 1)
	kit.Produce(t, c.client(), &kgo.Record{Topic: "orders"})
	heal := disks.fill(t, metadataLogOf(n))
	requestTopic(t, n, "another", n)
	kit.Until(t, "the node reports the full disk, and a session has passed", func() bool {
		return reportsStall(n) && n.Ready(false) != nil
	})
	kit.ReadPartition(t, n.Addr(""), "orders", 0, 1)
	heal()
	awaitNamedLeader(t, n, "another", n)
	kit.Eventually(t, func() error { return n.Ready(true) })

	disks.fill(t, metadataLogOf(n))
	requestTopic(t, n, "third", n)
	kit.Until(t, "the node reports the full disk", func() bool { return reportsStall(n) })
	c.stop(1)
	if err := n.Err(); err != nil {
		t.Errorf("the stop on a full disk counts as a failure: %v", err)
	}
}
