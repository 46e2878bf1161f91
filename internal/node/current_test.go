package node

import (
	"context"
	"strings"
	"testing"
	"time"

	"gregor/internal/controller/forward"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func wantCurrent(t *testing.T, n *Node) {
	t.Helper()
	kit.Eventually(t, func() error { return n.awaitMetadata(kit.Context(t)) })
}

func wantNotCurrent(t *testing.T, n *Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	if n.awaitMetadata(ctx) == nil {
		t.Errorf("node %d takes its metadata for current", n.NodeID())
	}
}

func TestBrokerThatHasNotHeardOfAChangeIsNotCurrent(t *testing.T) {
	t.Parallel()
	c, disks := startOnSickDisks(t, 1, 1)
	voter, observer := c.nodes[0], c.nodes[1]
	wantCurrent(t, observer)
	heal := disks.hang(t, metadataLogOf(observer))
	requestTopic(t, voter, "orders", voter)
	awaitNamedLeader(t, voter, "orders", voter)
	wantNotCurrent(t, observer)
	heal()
	wantCurrent(t, observer)
}

func TestControllerThatCannotCommitCallsNoBrokerCurrent(t *testing.T) {
	t.Parallel()
	c, disks := startOnSickDisks(t, 2, 0)
	nodes := activeFirst(t, c.nodes)
	// Creating a topic ensures that all metadata records from the startup are committed. Otherwise
	// heartbeat responses would wait for them.
	kit.CreateTopic(t, nodes[0].Addr(""), "orders", 1)
	heal := disks.hang(t, metadataLogOf(nodes[1]))
	wantNotCurrent(t, nodes[0])
	heal()
	wantCurrent(t, nodes[0])
}

func TestBrokerWithoutZooKeeperSaysAtOnceThatItMayNotBeCurrent(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t)
	n, err := startOver(t, nil, t.TempDir(), z.connect(), "broker.id=0")
	if err != nil {
		t.Fatal(err)
	}
	wantCurrent(t, n)
	z.end()
	kit.Until(t, "the node has lost ZooKeeper", func() bool { return n.plane.Probes().ZooKeeperContact() < 0 })
	if err := n.awaitMetadata(kit.Context(t)); err == nil || !strings.Contains(err.Error(), "no connection to ZooKeeper") {
		t.Errorf("got %v", err)
	}
	z.start()
	wantCurrent(t, n)
}

func TestSilentZooKeeperHoldsUpDeletionsButNoHeartbeats(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t)
	var link cable
	n, err := startOver(t, &link, t.TempDir(), z.connect(), "broker.id=0")
	if err != nil {
		t.Fatal(err)
	}
	// Creating a topic ensures that all metadata records from the startup are committed. Otherwise
	// heartbeat responses would wait for them.
	kit.CreateTopic(t, n.Addr(""), "orders", 1)
	link.silence.Lock()
	wantNotCurrent(t, n)
	beat := &kmsg.BrokerHeartbeatRequest{BrokerEpoch: n.broker.registration.Epoch()}
	resp, err := forward.Ask[*kmsg.BrokerHeartbeatResponse](kit.Context(t), n.plane.Forwarder(), beat)
	link.silence.Unlock()
	if err != nil || resp.ErrorCode != 0 {
		t.Fatalf("a heartbeat gets %+v, %v", resp, err)
	}
	wantCurrent(t, n)
}

func wantBarrierAfterAChange(t *testing.T, n *Node) {
	t.Helper()
	before := n.Image()
	kit.CreateTopic(t, n.Addr(""), "orders", 1)
	isPassed, err := n.plane.WriteBarrier(kit.Context(t), n.broker.registration.Epoch())
	if err != nil {
		t.Fatal(err)
	}
	if isPassed(before) {
		t.Error("an image without the topic has passed the barrier")
	}
	kit.Until(t, "the broker has passed the barrier", func() bool { return isPassed(n.Image()) })
}

func TestBarrierInZooKeeperFollowsEachChange(t *testing.T) {
	t.Parallel()
	wantBarrierAfterAChange(t, run(t, t.TempDir(), startZooKeeper(t).connect(), "broker.id=0"))
}

func TestBarrierInAQuorumNeedsNoDescribeUnlikeTheCheckBeforeARestart(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found=true")
	c.run()
	n := c.addObserver(2)
	acls := kadm.NewACLs().Clusters().ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:*").Operations(kadm.OpClusterAction)
	if results, err := kadm.NewClient(kit.Client(t, n.Addr(""))).CreateACLs(kit.Context(t), acls); err != nil || results[0].Err != nil {
		t.Fatalf("cannot create the ACL: %v, %+v", err, results)
	}
	wantBarrierAfterAChange(t, n)
	if _, err := n.plane.WriteBarrier(kit.Context(t), n.broker.registration.Epoch()+1); err == nil {
		t.Error("a refused request counts as a barrier")
	}
	if err := n.plane.Probes().SilentVoter(); err == nil || !strings.Contains(err.Error(), "give its principal Describe") {
		t.Errorf("the check before a restart says %v", err)
	}
}
