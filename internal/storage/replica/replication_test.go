package replica

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRecordsAreReplicated(t *testing.T) {
	w := newWorld(t, 1, 2, 3)
	w.topic("t", 1, 2, 3)
	var acked error = errRoleEnded
	w.produce(1, "t", AcksAll, func(err error) { acked = err }, "a", "b")
	w.produce(1, "t", AcksLeader, nil, "c")
	if acked != errRoleEnded {
		t.Fatalf("answered before anybody fetched: %v", acked)
	}
	w.fetch(2, 1)
	w.fetch(3, 1)
	if acked != errRoleEnded {
		t.Fatalf("answered when the followers have it, and the leader does not know: %v", acked)
	}
	w.fetch(2, 1)
	w.fetch(3, 1)
	if acked != nil {
		t.Fatal(acked)
	}
	w.settle()
	w.same("t", []string{"a@0", "b@0", "c@0"}, 1, 2, 3)
	for _, id := range w.ids() {
		if hw := w.partition(id, "t").Log().HighWatermark(); hw != 3 {
			t.Errorf("high watermark of broker %d is %d", id, hw)
		}
	}
	w.isr("t", 1, 2, 3)
}

// A coordinator appends a record and then loses the leadership. The new leader commits different
// records at the same offsets. The old coordinator must not conclude that its own record was
// committed.
func TestCommittedIsBoundToTheEpoch(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	c := w.partition(1, "t").CoordinatorLog()
	var told []int64
	c.OnCommitted(func(hw int64) { told = append(told, hw) })
	if _, err := c.Append(0, batch("mine")); err != nil {
		t.Fatal(err)
	}
	w.change(elect("t", 2, 2))
	w.deliver(1, 2)
	w.produce(2, "t", AcksLeader, nil, "theirs", "too")
	w.settle()
	w.same("t", []string{"theirs@1", "too@1"}, 1, 2)
	if hw := w.partition(1, "t").Log().HighWatermark(); hw != 2 {
		t.Fatalf("high watermark %d", hw)
	}
	if got := c.Committed(); got != 0 || len(told) != 0 {
		t.Errorf("the old epoch has committed %d, was told %v", got, told)
	}
}

// A follower builds producer state from the batches that it replicates. After it becomes leader, it
// recognizes a retried batch as a duplicate, and returns the original offset.
func TestIdempotentProducerSurvivesFailover(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	send := func(leader int32, sequence int32) Appended {
		b := record.NewBuilder(record.BuilderOptions{Producer: &record.Producer{ID: 7, BaseSequence: sequence}})
		b.Append(w.clock.UnixMilli(), nil, []byte(fmt.Sprint(sequence)))
		info, err := w.partition(leader, "t").Append(b.Build(), AcksAll, NoEpoch, log.Client)
		if err != nil {
			t.Fatal(err)
		}
		return info
	}
	for i := range int32(5) {
		send(1, i)
	}
	w.settle()
	w.brokers[1].kill()
	w.fence(1)
	w.deliver(2)
	for i := range int64(5) {
		if got := send(2, int32(i)); got.FirstOffset != i || !got.Duplicate {
			t.Errorf("sequence %d sent again: %+v", i, got)
		}
	}
	if got := send(2, 5); got.FirstOffset != 5 || got.Duplicate {
		t.Errorf("the next one: %+v", got)
	}
}

// A lagging follower is removed from the ISR, which completes the acks=all requests that were
// waiting for it. The follower rejoins the ISR once it has caught up.
func TestISRShrinksAndGrows(t *testing.T) {
	w := newWorld(t, 1, 2, 3)
	w.topic("t", 1, 2, 3)
	w.settle()
	var acked error = errRoleEnded
	w.produce(1, "t", AcksAll, func(err error) { acked = err }, "a")
	for range 600 { // a minute
		w.clock = w.clock.Add(100 * time.Millisecond)
		w.fetch(2, 1)
		w.brokers[1].manager.Tick()
	}
	w.isr("t", 1, 2)
	if acked != nil {
		t.Fatalf("not acknowledged without the slow follower: %v", acked)
	}
	w.settle()
	w.isr("t", 1, 2, 3)
	if w.altered > 2 {
		t.Errorf("%d AlterPartition requests for two changes", w.altered)
	}
	// An idle partition's followers are in sync however long ago they fetched.
	for range 100 {
		w.clock = w.clock.Add(time.Minute)
		w.brokers[1].manager.Tick()
	}
	w.produce(1, "t", AcksLeader, nil, "b")
	w.brokers[1].manager.Tick()
	w.clock = w.clock.Add(20 * time.Second)
	w.brokers[1].manager.Tick()
	w.isr("t", 1, 2, 3) // the followers get replica.lag.time.max.ms to fetch the new record
}

// The leader has proposed a new ISR, and the controller's response is pending or lost. The high
// watermark must wait for the members of both the old and the proposed ISR, because the controller
// may elect any of them as the next leader.
func TestHighWatermarkWaitsForTheProposedISRToo(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	w.publish(elect("t", 1, 1)) // broker 2 is not in the ISR
	w.produce(1, "t", AcksLeader, nil, "a")
	w.alterLost = true
	w.fetch(2, 1)
	// Broker 2 has caught up, so the leader asks to add it to the ISR. The controller applies the
	// change, but its response is lost.
	w.fetch(2, 1)
	w.isr("t", 1, 2)
	w.produce(1, "t", AcksLeader, nil, "b")
	if hw := w.partition(1, "t").Log().HighWatermark(); hw != 1 {
		t.Fatalf("high watermark %d: what the new member of the ISR does not have is taken for committed", hw)
	}
	w.alterLost = false
	w.settle()
	if hw := w.partition(1, "t").Log().HighWatermark(); hw != 2 {
		t.Errorf("high watermark %d at the end", hw)
	}
	w.isr("t", 1, 2)
}

// An AlterPartition request fails in various ways. Once the cause is gone, the leader must still
// arrive at the correct ISR.
func TestISRConvergesAfterRefusedChanges(t *testing.T) {
	for _, tc := range []struct {
		what string
		do   func(w *world)
		undo func(w *world)
	}{
		{"the controller is not there", func(w *world) { w.alterFail = kerr.NotController }, func(w *world) { w.alterFail = nil }},
		{"the answer is lost", func(w *world) { w.alterLost = true }, func(w *world) { w.alterLost = false }},
		{"the follower is fenced", func(w *world) {
			w.change(&metadata.BrokerRegistrationChangeRecord{BrokerID: 2, BrokerEpoch: w.brokers[2].epoch, Fenced: 1})
		}, func(w *world) {
			w.change(&metadata.BrokerRegistrationChangeRecord{BrokerID: 2, BrokerEpoch: w.brokers[2].epoch, Fenced: -1})
		}},
		{"the leader has not heard of a change", func(w *world) {
			r := metadata.NewPartitionChangeRecord()
			r.TopicID, r.PartitionID, r.ISR = id("t"), 0, []int32{1}
			w.change(r)
		}, func(w *world) {}},
	} {
		t.Run(tc.what, func(t *testing.T) {
			w := newWorld(t, 1, 2)
			w.topic("t", 1, 2)
			w.publish(elect("t", 1, 1))
			tc.do(w)
			for range 10 {
				w.clock = w.clock.Add(100 * time.Millisecond)
				w.fetch(2, 1)
				w.brokers[1].manager.Tick()
			}
			if w.altered > 10 {
				t.Errorf("%d requests in a second", w.altered)
			}
			tc.undo(w)
			w.settle()
			w.isr("t", 1, 2)
		})
	}
}

// The periodic ISR check skips a partition whose only out-of-sync follower is fenced. The leader
// must still react to metadata changes, such as a lower min.insync.replicas.
func TestFencedFollowerIsNotWatched(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	m := w.brokers[1].manager
	setMinISR := func(n string) {
		w.publish(&metadata.ConfigRecord{
			ResourceType: int8(metadata.TopicConfig), ResourceName: "t", Name: "min.insync.replicas", Value: &n,
		})
		m.Tick()
	}
	w.fence(2)
	setMinISR("2")
	if n := len(m.watched.leaders); n != 0 {
		t.Errorf("each tick visits %d leaders", n)
	}
	w.produce(1, "t", AcksLeader, nil, "a")
	setMinISR("1")
	if hw := w.partition(1, "t").Log().HighWatermark(); hw != 1 {
		t.Errorf("the high watermark is %d with a lower min.insync.replicas, want 1", hw)
	}
	w.fetch(2, 1)
	w.fetch(2, 1)
	w.publish(&metadata.BrokerRegistrationChangeRecord{BrokerID: 2, BrokerEpoch: w.brokers[2].epoch, Fenced: -1})
	w.isr("t", 1, 2)
}

// DeleteRecords is answered when every follower that is alive has moved its log start.
func TestDeleteRecordsReachesFollowers(t *testing.T) {
	w := newWorld(t, 1, 2, 3)
	w.topic("t", 1, 2, 3)
	w.produce(1, "t", AcksLeader, nil, "a", "b")
	w.produce(1, "t", AcksLeader, nil, "c")
	w.settle()
	low, answered := int64(-1), false
	w.partition(1, "t").DeleteRecords(2, time.Hour, func(l int64, err error) {
		if err != nil {
			t.Error(err)
		}
		low, answered = l, true
	})
	w.fetch(2, 1)
	w.fetch(2, 1)
	if answered {
		t.Fatal("answered before the second follower")
	}
	w.fetch(3, 1)
	if answered {
		t.Fatal("answered before the second follower has told")
	}
	w.fetch(3, 1)
	if !answered || low != 2 {
		t.Fatalf("answered %v, low watermark %d", answered, low)
	}
	w.same("t", []string{"c@0"}, 1, 2, 3)

	// DeleteRecords does not wait for a follower that is down. That follower advances its log start
	// offset when it returns.
	w.brokers[3].kill()
	w.fence(3)
	w.deliver(1, 2)
	answered = false
	w.partition(1, "t").DeleteRecords(3, time.Hour, func(int64, error) { answered = true })
	w.fetch(2, 1)
	w.fetch(2, 1)
	if !answered {
		t.Fatal("held up by a broker that is down")
	}
	w.brokers[3].start()
	w.settle()
	w.same("t", nil, 1, 2, 3)
}

// With flush.messages=1, a follower's fetch offset covers only records that it has synced to disk.
// So an acknowledged record survives even if all replicas lose power.
func TestFollowersFlushBeforeTheyCount(t *testing.T) {
	w := newWorld(t, 1, 2)
	value := "1"
	w.publish(&metadata.ConfigRecord{ResourceType: int8(metadata.TopicConfig), ResourceName: "t", Name: "flush.messages", Value: &value})
	w.topic("t", 1, 2)
	var acked error = errRoleEnded
	w.produce(1, "t", AcksAll, func(err error) { acked = err }, "a")
	w.fetch(2, 1)
	w.fetch(2, 1)
	if acked != nil {
		t.Fatal(acked)
	}
	w.brokers[2].cut(nil)
	w.brokers[1].kill()
	w.fence(1)
	w.brokers[2].start()
	w.same("t", []string{"a@0"}, 2)
}

// A fetch error pauses only the affected partition. The follower keeps fetching the leader's other
// partitions.
func TestFailingPartitionPausesAlone(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("good", 1, 2)
	w.topic("bad", 1, 2)
	w.settle()
	w.change(elect("bad", 1)) // only the follower learns of the new epoch for now
	w.deliver(2)
	w.produce(1, "good", AcksLeader, nil, "a")
	w.produce(1, "bad", AcksLeader, nil, "a")
	failed := 0
	for range 100 {
		w.clock = w.clock.Add(time.Millisecond)
		req := w.brokers[2].manager.NextFetch(1)
		resp := w.brokers[1].manager.Serve(serialized(t, req)).(*kmsg.FetchResponse)
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				if p.ErrorCode != 0 {
					failed++
				}
			}
		}
		if err := w.brokers[2].manager.TakeFetched(1, resp); err != nil {
			t.Fatal(err)
		}
	}
	w.same("good", []string{"a@0"}, 1, 2)
	if failed < 2 || failed > 5 {
		t.Errorf("failed %d times in 100 ms", failed)
	}
	w.settle()
	w.same("bad", []string{"a@0"}, 1, 2)
}
