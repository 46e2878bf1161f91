package fetch

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/replica"
)

// A delayed fetch from a follower's abandoned connection reports an outdated offset. The next fetch
// in the follower's current session must restore the right offset, even though it lists no
// partition.
func TestLateRequestDoesNotKeepAnOldPosition(t *testing.T) {
	const otherFollower = 3
	for _, late := range []string{"in the old session", "for a new session", "without a session"} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, 1, []int32{1, testFollower, otherFollower}, replica.Options{})
			old := f.send(followerBody(0, initialEpoch, 0, 0)).session
			f.produce(0)
			current := f.send(followerBody(0, initialEpoch, 0, 1)).session
			f.send(followerBody(current, 1, 0))
			switch late {
			case "in the old session":
				f.send(followerBody(old, 1, 0, 0))
			case "for a new session":
				f.send(followerBody(0, initialEpoch, 0, 0))
			default:
				f.send(followerBody(0, finalEpoch, 0, 0))
			}
			f.send(followerBody(current, 2, 0))
			other := followerBody(0, finalEpoch, 0, 1)
			other.ReplicaState.ID = otherFollower
			f.send(other)
			if got := f.replica(0).Log().HighWatermark(); got != 1 {
				t.Errorf("after a late request %s the high watermark is %d, although both followers have the record", late, got)
			}
		})
	}
}

func TestFollowerGetsFewerThanItsMinBytesAfterTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 1, []int32{1, testFollower}, replica.Options{})
		body := followerBody(f.send(followerBody(0, initialEpoch, 0, 0)).session, 1, time.Second)
		body.MinBytes = 1000
		f.produce(0)
		f.send(body).expect("0: records", time.Second)
	})
}

func TestSessionThatAFollowerHasLeftEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 1, []int32{1, testFollower}, replica.Options{})
		left := f.send(followerBody(0, initialEpoch, 0, 0)).session
		f.send(followerBody(left, 1, 0))
		time.Sleep(2 * maxFollowerIdle)
		f.send(followerBody(0, initialEpoch, 0, 0))
		if got := f.Sessions(); len(got) != 1 || got[0].ID == left {
			t.Errorf("the sessions are %v, want only the new one", got)
		}
	})
}

// After a partition returns an error, an Apache Kafka follower may keep it in the fetch session
// without sending its offset again. This happens if the follower's backoff ends before it builds
// its next request. The leader must then use the offset from the failed request.
func TestFollowerNeedNotRepeatItsPositionAfterAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		replicas := []int32{1, testFollower}
		f := newFixture(t, 1, replicas, replica.Options{})
		session := f.send(followerBody(0, initialEpoch, 0, 0)).session
		f.produce(0)
		early := followerBody(session, 1, 0, 1, 0)
		early.Topics[0].Partitions[0].CurrentLeaderEpoch = testEpoch + 1
		f.send(early).expect("0: UNKNOWN_LEADER_EPOCH, 1: UNKNOWN_TOPIC_OR_PARTITION", 0)
		f.publish(
			&metadata.PartitionChangeRecord{TopicID: testTopicID, Leader: 1, LeaderRecoveryState: -1},
			&metadata.PartitionRecord{
				TopicID: testTopicID, PartitionID: 1, Replicas: replicas, ISR: replicas, Leader: 1, LeaderEpoch: testEpoch,
			},
		)
		f.produce(1)
		f.send(followerBody(session, 2, 0)).expect("1: records", 0)
		if got := f.replica(0).Log().HighWatermark(); got != 1 {
			t.Errorf("the high watermark is %d, although the follower has the record", got)
		}
	})
}

// A follower fetches at offset 2, truncates its log, and fetches at offset 1 on a new connection.
// Then a delayed fetch arrives on the old connection. The leader must not conclude that the
// follower is at offset 2 again.
func TestLateRequestDoesNotRaiseAPosition(t *testing.T) {
	for _, late := range []string{"in the old session", "that names no partition", "for a new session", "without a session"} {
		synctest.Test(t, func(t *testing.T) {
			const otherFollower = 3
			f := newFixture(t, 1, []int32{1, testFollower, otherFollower}, replica.Options{})
			f.produce(0)
			f.produce(0)
			old := f.send(followerBody(0, initialEpoch, 0, 2)).session
			f.sendOn(&testRequest{connection: 1}, followerBody(0, initialEpoch, 0, 1))
			other := followerBody(0, finalEpoch, 0, 2)
			other.ReplicaState.ID = otherFollower
			f.send(other)
			body := followerBody(0, finalEpoch, 0, 2)
			switch late {
			case "in the old session":
				body = followerBody(old, 1, 0, 2)
			case "that names no partition":
				body = followerBody(old, 1, 0)
			case "for a new session":
				body = followerBody(0, initialEpoch, 0, 2)
			}
			f.send(body).expect("disconnected", 0)
			if got := f.replica(0).Log().HighWatermark(); got != 1 {
				t.Errorf("after a late request %s the high watermark is %d, although the follower has one record", late, got)
			}
			f.sendOn(&testRequest{connection: 2}, followerBody(0, initialEpoch, 0, 2))
			if got := f.replica(0).Log().HighWatermark(); got != 2 {
				t.Errorf("after a request on the next connection the high watermark is %d, want 2", got)
			}
		})
	}
}

func TestOnlyTheFollowerClosesItsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 1, []int32{1, testFollower}, replica.Options{})
		session := f.send(followerBody(0, initialEpoch, 0, 0)).session
		ofConsumer := fetchBody(0, 0)
		ofConsumer.SessionID = session
		ofConsumer.SessionEpoch = finalEpoch
		f.send(ofConsumer)
		if got := f.Sessions(); len(got) != 1 {
			t.Fatalf("after the consumer's request the sessions are %v, want the follower's session", got)
		}
		f.send(followerBody(session, finalEpoch, 0, 0))
		if got := f.Sessions(); len(got) != 0 {
			t.Fatalf("after the follower's request the sessions are %v, want none", got)
		}
	})
}
