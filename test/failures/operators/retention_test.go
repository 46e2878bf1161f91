package operators

import (
	"fmt"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
)

// month is an age beyond the default retention of seven days.
const month = 30 * 24 * time.Hour

// hasWaited matches the warning that a node logs after it has waited a while for its controllers.
// By then, many retention check intervals have passed.
const hasWaited = `WARN .*waiting for`

// A broker that starts before its controller must not apply the default retention, because topic or
// cluster-wide settings may keep records longer. Once the controller is up, retention must work
// again.
func TestBrokerStartsBeforeItsController(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 2)
	c, b := nodes[0], nodes[1]
	c.start(controller, voters(c))
	b.start(broker, voters(c))
	awaitWhole(t, b)
	alterDefault := []kadm.AlterConfig{{Name: "log.retention.ms", Value: new(fmt.Sprint(2 * month.Milliseconds()))}}
	forever := fill(t, nodes[1:], "forever", 3*month, map[string]*string{"retention.ms": new("-1")})
	compacted := fill(t, nodes[1:], "compacted", 3*month, map[string]*string{"cleanup.policy": new("compact")})
	altered, err := kadm.NewClient(kit.Client(t, b.addr)).AlterBrokerConfigs(kit.Context(t), alterDefault)
	if err != nil || altered[0].Err != nil {
		t.Fatalf("changing the cluster's retention: %v, %+v", err, altered)
	}
	byDefault := fill(t, nodes[1:], "by-default", month, nil)
	stop(b)
	stop(c)

	b.start(broker, voters(c))
	b.await(hasWaited)
	c.start(controller, voters(c))
	awaitWhole(t, b)
	fill(t, nodes[1:], "expired", 3*month, nil)
	b.await(`deleted old segments.*topic=expired`)
	expectRecords(t, b, forever)
	expectRecords(t, b, compacted)
	expectRecords(t, b, byDefault)
}

// A node that starts long before the other two keeps the records of a topic with retention.ms=-1,
// and serves them when it leads.
func TestOneNodeStartsBeforeTheOthers(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	for _, n := range nodes {
		n.start(combined, voters(nodes...))
	}
	awaitWhole(t, nodes...)
	want := fill(t, nodes, "forever", month, map[string]*string{"retention.ms": new("-1"), "min.insync.replicas": new("2")})
	admin := kadm.NewClient(kit.Client(t, nodes[0].addr))
	partition := func() kadm.PartitionDetail {
		m, err := kadm.NewClient(kit.Client(t, nodes[0].addr)).Metadata(kit.Context(t), "forever")
		if err != nil {
			t.Fatal(err)
		}
		return m.Topics["forever"].Partitions[0]
	}
	first := nodes[partition().Replicas[0]-1]
	stop(first)
	stop(nodes...)

	first.start(combined, voters(nodes...))
	first.await(hasWaited)
	for _, n := range nodes {
		if n != first {
			n.start(combined, voters(nodes...))
		}
	}
	awaitWhole(t, nodes...)
	kit.Eventually(t, func() error {
		_, err := admin.ElectLeaders(kit.Context(t), kadm.ElectPreferredReplica, kadm.TopicsSet{"forever": {0: {}}})
		if leader := partition().Leader; int(leader) != first.id {
			return fmt.Errorf("node %d leads, want node %d (election: %v)", leader, first.id, err)
		}
		return nil
	})
	expectRecords(t, first, want)
}
