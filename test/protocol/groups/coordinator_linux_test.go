package groups

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// joinWithoutSync joins a classic group as its only member, and returns a Heartbeat request for
// that member. It sends no SyncGroup, so the new generation is not written to the log. The
// heartbeat therefore fails if the coordinator reloads its state.
func joinWithoutSync(t *testing.T, c *kit.Conn, session time.Duration) *kmsg.HeartbeatRequest {
	t.Helper()
	var joined *kmsg.JoinGroupResponse
	kit.Eventually(t, func() error {
		joined = c.Ask(3, &kmsg.JoinGroupRequest{
			Group: "g", ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}},
			SessionTimeoutMillis: int32(session.Milliseconds()), RebalanceTimeoutMillis: 600_000,
		}).(*kmsg.JoinGroupResponse)
		return kerr.ErrorForCode(joined.ErrorCode)
	})
	return &kmsg.HeartbeatRequest{Group: "g", MemberID: joined.MemberID, Generation: joined.Generation}
}

func awaitCoordinator(t *testing.T, c *kit.Conn) (node int32) {
	t.Helper()
	kit.Eventually(t, func() error {
		found := c.Ask(2, &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"}).(*kmsg.FindCoordinatorResponse)
		node = found.NodeID
		return kerr.ErrorForCode(found.ErrorCode)
	})
	return node
}

func TestRebalanceOutlastsAReassignmentOfTheOffsetsTopic(t *testing.T) {
	const offsets = "__consumer_offsets"
	cluster := kit.StartCluster(t, kit.ClusterOptions{
		Nodes: 2, Extra: []string{"offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0"},
	})
	node := awaitCoordinator(t, kit.Dial(t, cluster.Nodes[0].Addr))
	addr := cluster.Node(node).Addr
	c := kit.Dial(t, addr)
	heartbeat := joinWithoutSync(t, c, 10*time.Minute)

	var move kadm.AlterPartitionAssignmentsReq
	move.Assign(offsets, 0, []int32{node})
	if _, err := kadm.NewClient(kit.Client(t, addr)).AlterPartitionAssignments(kit.Context(t), move); err != nil {
		t.Fatal(err)
	}
	// Wait until the replica on the broker has applied the new leader epoch.
	kit.Eventually(t, func() error {
		r := c.Ask(3, &kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
			{Topic: offsets, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: 1}}},
		}}).(*kmsg.OffsetForLeaderEpochResponse)
		return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
	})

	synced := c.Ask(2,
		&kmsg.SyncGroupRequest{Group: "g", MemberID: heartbeat.MemberID, Generation: heartbeat.Generation}).(*kmsg.SyncGroupResponse)
	if err := kerr.ErrorForCode(synced.ErrorCode); err != nil {
		t.Errorf("SyncGroup in the new leader epoch: %v", err)
	}
}

// A group member must survive a pause of the broker process that exceeds its session timeout. This
// test waits in real time, so it runs only in soak runs. Regular runs cover the same behavior with
// the coordinator's scenario file "stalls".
func TestMemberOutlastsAPausedBroker(t *testing.T) {
	kit.SoakOnly(t)
	const session = 6 * time.Second
	b := kit.Start(t, kit.Options{Ours: true, Extra: []string{"offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0"}})
	c := kit.Dial(t, b.Addr)
	awaitCoordinator(t, c)
	heartbeat := joinWithoutSync(t, c, session)
	heartbeat.Version = 2

	if err := syscall.Kill(b.Pid(), syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	answered := !c.Silent(session + time.Second)
	if err := syscall.Kill(b.Pid(), syscall.SIGCONT); err != nil || answered {
		t.Fatalf("the pause failed: %v", err)
	}
	if err := kerr.ErrorForCode(kit.Do[*kmsg.HeartbeatResponse](c, heartbeat).ErrorCode); err != nil {
		t.Fatalf("the heartbeat after the pause: %v", err)
	}

	kit.Eventually(t, func() error {
		described := c.Ask(4, &kmsg.DescribeGroupsRequest{Groups: []string{"g"}}).(*kmsg.DescribeGroupsResponse)
		if state := described.Groups[0].State; state != "Empty" {
			return fmt.Errorf("the group of a silent member is %s", state)
		}
		return nil
	})
}
