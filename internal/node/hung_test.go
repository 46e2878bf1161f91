package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/base/logging"
	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/config"
	"gregor/internal/storage/replica"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// twoDisksCluster has two brokers. The second has the disks /data/a and /data/b, which a test can
// make hang. The timeouts for broker sessions and follower lag never expire in a test. So only the
// broker's detection of hung disks can change a leader or shrink an ISR.
type twoDisksCluster struct {
	t             *testing.T
	healthy, sick *Node
	disk          *vfstest.Mem
	freezer       vfs.Freezer
	used          atomic.Int64 // bytes in use on /data/a
	client        *kgo.Client
	startSick     func()
}

func newTwoDisksCluster(t *testing.T, onZooKeeper bool) *twoDisksCluster {
	c := &twoDisksCluster{t: t, disk: vfstest.NewMem(nil)}
	first := newCluster(t, 1).props(1)
	second := append(slices.Clone(first), "node.id=2", "process.roles=broker", "listeners=PLAINTEXT://127.0.0.1:0",
		"metadata.log.dir=/metadata")
	if onZooKeeper {
		connect := startZooKeeper(t).connect()
		first, second = []string{connect, "broker.id=1"}, []string{connect, "broker.id=2"}
	}
	c.healthy = c.start(vfstest.NewMem(nil), append(first, "log.dirs=/data"))
	c.startSick = func() {
		c.sick = c.start(&vfs.Fault{FS: fillable{c.disk, &c.used}, Hook: c.freezer.Hook},
			append(second, "log.dirs=/data/a,/data/b", "log.dir.hang.timeout.ms=1000"))
	}
	c.startSick()
	t.Cleanup(c.freezer.Thaw)
	c.client = kit.Client(t, c.healthy.Addr(""), kgo.ProduceRequestTimeout(10*time.Minute), kgo.MetadataMinAge(50*time.Millisecond))
	for _, disk := range []string{"a", "b"} {
		c.createOn("/data/"+disk, "leads-"+disk, 2, 1)
		c.createOn("/data/"+disk, "follows-"+disk, 1, 2)
	}
	c.createOn("/data/a", "alone-a", 2)
	c.write("leads-a", "leads-b", "follows-a", "follows-b", "alone-a")
	return c
}

func (c *twoDisksCluster) start(disk vfs.FS, props []string) *Node {
	m := map[string]string{
		"listeners": "PLAINTEXT://127.0.0.1:0", "broker.session.timeout.ms": "600000", "broker.heartbeat.interval.ms": "200",
		"replica.lag.time.max.ms": "600000", "replica.fetch.backoff.ms": "50",
	}
	if err := config.Override(m, props); err != nil {
		c.t.Fatal(err)
	}
	hooks := Hooks{Disk: func(vfs.FS) vfs.FS { return disk }}
	n, err := Start(kit.Context(c.t), Options{Config: values(c.t, m), Hooks: hooks, Logs: logging.New(&kit.Buffer{}, slog.LevelInfo)})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = n.Close(context.Background()) })
	return n
}

func (c *twoDisksCluster) create(topic string, replicas ...int32) {
	c.t.Helper()
	c.createEmpty(topic, replicas...)
	c.write(topic)
}

func (c *twoDisksCluster) createEmpty(topic string, replicas ...int32) {
	c.t.Helper()
	createAssigned(c.t, c.healthy.Addr(""), topic, replicas...)
}

// createOn creates an empty topic on one disk of the second broker. The broker's own choice would
// not do, because on a busy machine the short timeout can make a disk look hung for a moment.
func (c *twoDisksCluster) createOn(dir, topic string, replicas ...int32) {
	c.t.Helper()
	// A broker remembers the directory for a replica that it does not have yet.
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	topics := []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: topic, Partitions: []int32{0}}}
	req.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{Dir: dir, Topics: topics}}
	kit.Eventually(c.t, func() error {
		_, err := req.RequestWith(kit.Context(c.t), c.client.Broker(2))
		return err
	})
	c.createEmpty(topic, replicas...)
	kit.Until(c.t, topic+" has its log in "+dir, func() bool { return vfs.Exists(c.disk, dir+"/"+topic+"-0") })
}

func (c *twoDisksCluster) write(topics ...string) {
	c.t.Helper()
	var records []*kgo.Record
	for _, topic := range topics {
		records = append(records, &kgo.Record{Topic: topic})
	}
	done := make(chan error, 1)
	go func() { done <- c.client.ProduceSync(c.t.Context(), records...).FirstErr() }()
	if err := kit.Receive(c.t, fmt.Sprint("the writes to ", topics), done); err != nil {
		c.t.Fatal(err)
	}
}

func (c *twoDisksCluster) await(topic string, leader int32, inSync int) {
	c.t.Helper()
	kit.Eventually(c.t, func() error {
		if p := c.healthy.Image().Partition(topic, 0); p.Leader != leader || len(p.ISR) != inSync && leader >= 0 {
			return fmt.Errorf("%s has the leader %d and the ISR %v, want the leader %d and %d in sync",
				topic, p.Leader, p.ISR, leader, inSync)
		}
		return nil
	})
}

func TestHungDiskLosesItsLeadershipsAndComesBack(t *testing.T) {
	t.Parallel()
	for name, onZooKeeper := range map[string]bool{"controllers": false, "zookeeper": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTwoDisksCluster(t, onZooKeeper)
			c.freezer.Freeze("/data/a")
			c.write("leads-a", "leads-b", "follows-a", "follows-b")
			c.await("leads-a", 1, 1)
			c.await("follows-a", 1, 1)
			c.await("alone-a", -1, 0)
			c.create("new", 2)
			c.write("leads-b", "follows-b")
			c.await("leads-b", 2, 2)
			c.await("follows-b", 1, 2)

			c.freezer.Freeze("/data")
			c.write("leads-b", "follows-b")
			// Skip this check on ZooKeeper, where a new controller does not fence a broker on
			// request until one session timeout has passed.
			if !onZooKeeper {
				kit.Until(t, "the broker without a working disk is fenced", func() bool { return c.healthy.Image().Broker(2).Fenced })
			}

			c.freezer.Thaw()
			c.write("alone-a", "new")
			for _, topic := range []string{"leads-a", "leads-b", "follows-a", "follows-b"} {
				c.await(topic, 1, 2)
			}
		})
	}
}

func TestStopWithAHungDiskHandsOverAndClosesTheOthers(t *testing.T) {
	t.Parallel()
	c := newTwoDisksCluster(t, false)
	c.freezer.Freeze("/data/a")
	c.client.Produce(t.Context(), &kgo.Record{Topic: "leads-a"}, nil)
	kit.Until(t, "an append waits", func() bool { return c.freezer.Blocks("leads-a") || len(c.sick.storage.dirs.Hung()) > 0 })
	stopped := make(chan error, 1)
	go func() { stopped <- c.sick.Close(t.Context()) }()
	if err := kit.Receive(t, "the end of the stop", stopped); err == nil || !strings.Contains(err.Error(), "/data/a") {
		t.Errorf("the stop ended with %v, want an error about /data/a", err)
	}
	c.await("leads-a", 1, 1)
	c.await("leads-b", 1, 1)
	if _, err := c.disk.Stat("/data/b/.kafka_cleanshutdown"); err != nil {
		t.Errorf("the healthy disk was not closed cleanly: %v", err)
	}
}

func TestStartLeavesAHungDiskOut(t *testing.T) {
	t.Parallel()
	for name, onZooKeeper := range map[string]bool{"controllers": false, "zookeeper": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTwoDisksCluster(t, onZooKeeper)
			restart := func(between func()) {
				if err := c.sick.Close(t.Context()); err != nil {
					t.Fatal(err)
				}
				between()
				c.startSick()
			}
			restart(func() { c.freezer.Freeze("/data/a") })
			c.await("follows-b", 1, 2)
			c.await("alone-a", -1, 0)
			restart(c.freezer.Thaw)
			c.await("follows-a", 1, 2)
			kit.ReadPartition(t, c.healthy.Addr(""), "alone-a", 0, 1)
		})
	}
}

func TestBrokerWithAHungDiskRegistersAgain(t *testing.T) {
	t.Parallel()
	c := newTwoDisksCluster(t, false)
	c.freezer.Freeze("/data/a")
	c.await("leads-a", 1, 1)
	if _, err := c.client.Broker(1).Request(kit.Context(t), &kmsg.UnregisterBrokerRequest{BrokerID: 2}); err != nil {
		t.Fatal(err)
	}
	c.await("leads-b", 1, 2)
}

// Writing a transaction marker to a hung disk must fail with a retriable error instead of blocking.
// A broker's transaction coordinators write to local partitions one request at a time, so one
// blocked request would stall them all.
func TestMarkerForAHungDiskGetsAnAnswer(t *testing.T) {
	t.Parallel()
	for _, topic := range []string{"leads-a", "__consumer_offsets"} {
		t.Run(topic, func(t *testing.T) {
			t.Parallel()
			c := newTwoDisksCluster(t, false)
			c.createOn("/data/a", "__consumer_offsets", 2)
			mark := func() int16 {
				topics := []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topic, Partitions: []int32{0}}}
				req := &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: 1000, Topics: topics}}}
				answers := make(chan *kmsg.WriteTxnMarkersResponse, 1)
				go c.sick.broker.server.WriteTxnMarkers(req, func(resp *kmsg.WriteTxnMarkersResponse) { answers <- resp })
				return kit.Receive(t, "the answer to a marker", answers).Markers[0].Topics[0].Partitions[0].ErrorCode
			}
			kit.Until(t, "a marker is written", func() bool { return mark() == 0 })
			c.freezer.Freeze("/data/a")
			if err := kerr.ErrorForCode(mark()); !kerr.IsRetriable(err) {
				t.Errorf("got %v, want an error after which the marker is sent again", err)
			}
		})
	}
}

type fillable struct {
	vfs.FS
	used *atomic.Int64
}

func (f fillable) FreeBytes(name string) (free, total int64, err error) {
	if name == "/data/a" {
		return 1<<30 - f.used.Load(), 1 << 30, nil
	}
	return 1 << 30, 1 << 30, nil
}

func TestDiskThatStaysFullGivesWayAndStillServesReads(t *testing.T) {
	t.Parallel()
	c := newTwoDisksCluster(t, false)
	offsets := kmsg.NewPtrCreateTopicsRequest()
	offsets.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "__consumer_offsets", NumPartitions: 2, ReplicationFactor: 2}}
	if _, err := offsets.RequestWith(kit.Context(t), c.client); err != nil {
		t.Fatal(err)
	}
	// The broker creates its logs after the response, and would avoid a disk that is full by then.
	kit.Until(t, "the offsets have a log on the disk that will fill", func() bool {
		return vfs.Exists(c.disk, "/data/a/__consumer_offsets-0") || vfs.Exists(c.disk, "/data/a/__consumer_offsets-1")
	})
	c.used.Store(1<<30 - 5<<20)
	c.await("leads-a", 1, 1)
	c.await("follows-a", 1, 1)
	epoch := c.healthy.Image().Partition("leads-a", 0).LeaderEpoch
	c.write("follows-a", "leads-b")
	c.await("alone-a", 2, 1)
	kit.ReadPartition(t, c.healthy.Addr(""), "alone-a", 0, 1)
	kit.Until(t, "the former leader sends its consumers away", func() bool {
		p, _ := c.sick.broker.replicas.Partition("leads-a", 0)
		_, err := p.Read(replica.ReadOptions{
			Client: &replica.ClientRead{}, LeaderEpoch: replica.NoEpoch, LastFetchedEpoch: replica.NoEpoch,
		})
		return errors.Is(err, replica.ErrNotLeader)
	})
	if p := c.healthy.Image().Partition("leads-a", 0); p.InISR(2) || p.LeaderEpoch != epoch {
		t.Errorf("the idle replica on the full disk has come back: %+v", p)
	}
	for _, p := range c.healthy.Image().Topic("__consumer_offsets").Partitions {
		if len(p.ISR) != 2 {
			t.Errorf("the offsets of groups have only one copy: %+v", p)
		}
	}

	c.used.Store(1 << 30)
	kit.Until(t, "the offsets do without the disk whose reserve is used up", func() bool {
		partitions := c.healthy.Image().Topic("__consumer_offsets").Partitions
		return !partitions[0].InISR(2) || !partitions[1].InISR(2)
	})

	c.used.Store(0)
	c.write("alone-a")
	c.await("leads-a", 1, 2)
	c.await("follows-a", 1, 2)
}
