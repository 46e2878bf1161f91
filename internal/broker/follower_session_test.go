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

// A request may end its long poll after the next request of the session has arrived. Then it must not answer what the
// next one asks for: the follower would ignore that response, and the leader would wait for a new position.
func TestOlderRequestDoesNotAnswerForANewerOne(t *testing.T) {
	tb := startLeader(t)
	c := tb.dial()
	id := kit.Do[*kmsg.FetchResponse](c.Conn, followerFetch(0, 0, 0, "t", map[int32]int64{0: 0})).SessionID
	request := func(epoch int32, offsets map[int32]int64) *fetchState {
		req := followerFetch(id, epoch, 0, "t", offsets)
		s, _, err := tb.b.sessions.begin(req)
		if s == nil || err != nil {
			t.Fatal("no session: ", err)
		}
		f := &fetchState{b: tb.b, version: req.Version, follower: followerOf(req), session: s}
		f.requestNo = s.endPrevious()
		return f
	}
	older := request(1, nil)
	newer := request(2, map[int32]int64{0: 0})
	if older.gatherDirty(); len(older.parts) != 0 {
		t.Error("the older request answers for the newer one")
	}
	if newer.gatherDirty(); len(newer.parts) != 1 {
		t.Errorf("the newer request answers %d partitions, want 1", len(newer.parts))
	}
}

// A broker that was unregistered or disconnected registers again while its session stays open. Its next request must
// report the new epoch for idle partitions too, or they would never return to the ISR.
func TestSessionAfterReregistration(t *testing.T) {
	tb := startLeader(t)
	c := tb.dial()
	id := kit.Do[*kmsg.FetchResponse](c.Conn, followerFetch(0, 0, 0, "t", map[int32]int64{0: 0})).SessionID
	kit.Do[*kmsg.FetchResponse](c.Conn, followerFetch(id, 1, 0, "t", nil))
	anew := followerFetch(id, 2, 0, "t", nil)
	anew.ReplicaState.Epoch = 9
	kit.Do[*kmsg.FetchResponse](c.Conn, anew)
	// The leader now refuses the old epoch, which shows that it knows the new one.
	if got := contents(t, kit.Do[*kmsg.FetchResponse](c.Conn, followerFetch(0, -1, 0, "t", map[int32]int64{0: 0}))); got != "0: NOT_LEADER_FOR_PARTITION" {
		t.Errorf("a fetch with the old broker epoch: %s", got)
	}
}
