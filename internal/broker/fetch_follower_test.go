package broker

import (
	"testing"

	"gregor/internal/metadata"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// startLeader starts broker 1, the leader of a partition. Broker 2 with epoch 5 is its follower.
func startLeader(t *testing.T) *testBroker {
	t.Helper()
	tb := startBroker(t, nil)
	tb.publish(&metadata.TopicRecord{Name: "t", TopicID: topicID("t")}, &metadata.RegisterBrokerRecord{BrokerID: 2, BrokerEpoch: 5},
		&metadata.PartitionRecord{TopicID: topicID("t"), Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1, LeaderEpoch: 3})
	return tb
}

// A follower registers again and gets a new broker epoch, while its fetch session stays open. The
// leader must apply the new epoch to all partitions in the session, even those that the next fetch
// omits. Otherwise the follower could never rejoin the ISR of an idle partition.
func TestSessionAfterReregistration(t *testing.T) {
	tb := startLeader(t)
	c := tb.dial()
	id := kit.Do[*kmsg.FetchResponse](c.Conn, followerFetch(0, 0, 0, "t", map[int32]int64{0: 0})).SessionID
	kit.Do[*kmsg.FetchResponse](c.Conn, followerFetch(id, 1, 0, "t", nil))
	anew := followerFetch(id, 2, 0, "t", nil)
	anew.ReplicaState.Epoch = 9
	kit.Do[*kmsg.FetchResponse](c.Conn, anew)
	// The leader now refuses the old epoch, which shows that it knows the new one.
	if got := contents(t,
		kit.Do[*kmsg.FetchResponse](c.Conn, followerFetch(0, -1, 0, "t", map[int32]int64{0: 0}))); got != "0: NOT_LEADER_FOR_PARTITION" {
		t.Errorf("a fetch with the old broker epoch: %s", got)
	}
}
