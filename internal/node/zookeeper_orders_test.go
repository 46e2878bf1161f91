package node

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

type quietZooKeeper struct{}

func (quietZooKeeper) Printf(string, ...any) {}

// orderer is a ZooKeeper client that writes admin requests under /admin, as old Kafka tools do.
type orderer struct {
	*gozk.Conn
	t *testing.T
}

func newOrderer(t *testing.T, z *keeper) orderer {
	conn, _, err := gozk.Connect([]string{fmt.Sprintf("127.0.0.1:%d", z.port)},
		10*time.Second, gozk.WithLogger(quietZooKeeper{}), gozk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return orderer{conn, t}
}

func (o orderer) create(path, data string) {
	o.t.Helper()
	if _, err := o.Create(path, []byte(data), 0, gozk.WorldACL(gozk.PermAll)); err != nil {
		o.t.Fatalf("%s: %v", path, err)
	}
}

func (o orderer) awaitGone(path string) {
	o.t.Helper()
	kit.Eventually(o.t, func() error {
		if there, _, err := o.Exists(path); there || err != nil {
			return fmt.Errorf("%s is still there (%v)", path, err)
		}
		return nil
	})
}

// awaitEmptied waits until the controller has processed the admin request in a znode. The znode is
// then gone, or holds the given data, which stands for an empty request.
func (o orderer) awaitEmptied(path, empty string) {
	o.t.Helper()
	kit.Until(o.t, path+" is emptied", func() bool {
		data, _, err := o.Get(path)
		return string(data) == empty || errors.Is(err, gozk.ErrNoNode)
	})
}

// Old Kafka tools write admin requests as znodes below /admin. The controller must execute each
// request, and then delete its znode.
func TestOrdersInZooKeeperAreCarriedOut(t *testing.T) {
	z := startZooKeeper(t)
	nodes := []*Node{
		run(t, t.TempDir(), z.connect(), "broker.id=0", "auto.leader.rebalance.enable=false"),
		run(t, t.TempDir(), z.connect(), "broker.id=1", "auto.leader.rebalance.enable=false"),
	}
	ctx := kit.Context(t)
	adm := kadm.NewClient(kit.Client(t, nodes[0].Addr(""), kgo.MetadataMinAge(10*time.Millisecond)))
	for _, name := range []string{"moved", "old"} {
		if _, err := adm.CreateTopic(ctx, 1, 2, nil, name); err != nil {
			t.Fatal(err)
		}
	}
	admin := newOrderer(t, z)
	order := func(path, data string) {
		t.Helper()
		admin.create(path, data)
		admin.awaitGone(path)
	}
	// moved polls the metadata of the topic "moved" until its partition satisfies the condition,
	// and returns the partition.
	moved := func(what string, holds func(p kadm.PartitionDetail) bool) kadm.PartitionDetail {
		t.Helper()
		var p kadm.PartitionDetail
		kit.Eventually(t, func() error {
			topics, err := adm.ListTopics(ctx, "moved")
			if err == nil {
				p = topics["moved"].Partitions[0]
				if !holds(p) {
					err = fmt.Errorf("%s: %+v", what, p)
				}
			}
			return err
		})
		return p
	}

	// The order of the replicas is reversed. The leader stays until an election of the preferred
	// leader is requested.
	before := moved("not in sync", func(p kadm.PartitionDetail) bool { return len(p.ISR) == 2 })
	turned := slices.Clone(before.Replicas)
	slices.Reverse(turned)
	order("/admin/reassign_partitions",
		fmt.Sprintf(
			`{"version":1,"partitions":[{"topic":"moved","partition":0,"replicas":[%d,%d]},{"topic":"none","partition":0,"replicas":[1]}]}`,
			turned[0], turned[1]))
	moved("not turned round", func(p kadm.PartitionDetail) bool {
		return slices.Equal(p.Replicas, turned) && p.Leader == before.Leader
	})
	order("/admin/preferred_replica_election", `{"version":1,"partitions":[{"topic":"moved","partition":0}]}`)
	moved("the preferred replica does not lead", func(p kadm.PartitionDetail) bool { return p.Leader == turned[0] })
	order("/admin/preferred_replica_election", "no JSON")
	order("/admin/reassign_partitions",
		fmt.Sprintf(`{"version":1,"partitions":[{"topic":"moved","partition":0,"replicas":[%d]}]}`, turned[1]))
	moved("not on one broker", func(p kadm.PartitionDetail) bool { return slices.Equal(p.Replicas, turned[1:]) })

	order("/admin/delete_topics/old", "")
	order("/admin/delete_topics/never-there", "")
	kit.Eventually(t, func() error {
		topics, err := adm.ListTopics(ctx)
		if err == nil && (topics.Has("old") || !topics.Has("moved")) {
			err = fmt.Errorf("topics %v", topics.Names())
		}
		return err
	})
}
