package node

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// confirmationWait is the minimum time for which a combined node delays its response to a metadata
// change while its broker hangs.
const confirmationWait = 3 * time.Second

// hungPart is a metadata listener that hangs. It accepts the first metadata image, and blocks on
// the next one until the test ends.
type hungPart struct {
	subscribed atomic.Bool
	end        <-chan struct{}
}

func (p *hungPart) Publish(*metadata.Delta, *metadata.Image) {
	if p.subscribed.Swap(true) {
		<-p.end
	}
}

func hangPublishing(t *testing.T, n *Node) {
	t.Helper()
	if err := n.plane.Controller().AddPublisher(t.Context(), &hungPart{end: t.Context().Done()}); err != nil {
		t.Fatal(err)
	}
}

// createAssigned creates a topic with one partition.
func createAssigned(t *testing.T, addr, name string, replicas ...int32) {
	t.Helper()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = 7
	req.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: name, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
	}}
	if code := kit.Do[*kmsg.CreateTopicsResponse](kit.Dial(t, addr), req).Topics[0].ErrorCode; code != 0 {
		t.Fatalf("got error %d for the new topic %s", code, name)
	}
}

// On a combined node, the controller answers a request only after the local broker has applied the
// change. If the broker hangs, the controller answers after a timeout.
func TestControllerListenerWaitsForItsBroker(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.run()
	hangPublishing(t, c.nodes[0])
	began := time.Now()
	createAssigned(t, fmt.Sprintf("127.0.0.1:%d", c.ports[0]), "t", 1)
	if took := time.Since(began); took < confirmationWait {
		t.Errorf("the change was confirmed after %v, although the broker lacks it", took)
	}
}

// Tools write admin requests to znodes below /admin, and the controller deletes each znode when it
// is done. If the controller's own broker hangs, that deletion is delayed. A new request that
// replaces the znode during the delay must still be executed.
func TestOrdersWaitForTheBroker(t *testing.T) {
	t.Parallel()
	const reassign = "/admin/reassign_partitions"
	z := startZooKeeper(t)
	n := run(t, t.TempDir(), z.connect(), "broker.id=0")
	other := run(t, t.TempDir(), z.connect(), "broker.id=1")
	createAssigned(t, n.Addr(""), "t", 0, 1)
	hangPublishing(t, n)
	admin := newOrderer(t, z)
	preferred := func() int32 { return n.plane.Controller().Committed().Partition("t", 0).Replicas[0] }
	order := func(path, data string) {
		t.Helper()
		began := time.Now()
		admin.create(path, data)
		admin.awaitGone(path)
		if took := time.Since(began); took < confirmationWait {
			t.Errorf("%s was removed after %v, although the broker lacks the change", path, took)
		}
	}

	admin.create(reassign, `{"partitions":[{"topic":"t","partition":0,"replicas":[1,0]}]}`)
	admin.awaitEmptied(reassign, `{"version":1,"partitions":[]}`)
	_ = admin.Delete(reassign, -1) // on a slow machine, the controller has already deleted it
	order(reassign, `{"partitions":[{"topic":"t","partition":0,"replicas":[0,1]}]}`)
	if preferred() != 0 {
		t.Error("the second order was removed, but not carried out")
	}
	order("/admin/preferred_replica_election", `{"partitions":[{"topic":"t","partition":0}]}`)
	admin.create("/admin/delete_topics/t", "")
	admin.awaitEmptied("/admin/delete_topics/t", "topic_id=none")
	createAssigned(t, other.Addr(""), "t", 1)
	_ = admin.Delete("/admin/delete_topics/t", -1)
	order("/admin/delete_topics/t", "")
	if n.plane.Controller().Committed().Topic("t") != nil {
		t.Error("the second order was removed, but its topic is still there")
	}
}
