package replica

import (
	"fmt"
	"testing"

	"gregor/internal/metadata"
)

// These tests reproduce the motivating scenarios of the KIPs on log truncation. Each scenario lost
// or changed records in Kafka before its KIP.

// KIP-101, scenario 1: high watermark truncation followed by an immediate leader election. The
// follower B has m2 and has not learned that it is committed. It restarts, and before it can fetch,
// the leader A fails and B leads. With truncation to the high watermark m2 would be lost.
func TestKIP101NoRecordIsLostWhenAFollowerRestartsAndLeads(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	w.produce(1, "t", AcksAll, nil, "m1")
	w.fetch(2, 1)
	w.fetch(2, 1)
	w.fetch(2, 1)
	var acked error = errRoleEnded
	w.produce(1, "t", AcksAll, func(err error) { acked = err }, "m2")
	w.fetch(2, 1) // the follower now has m2
	req := w.brokers[2].manager.NextFetch(1)
	// This fetch tells the leader that the follower has m2. The response, which carries the new
	// high watermark, is dropped.
	w.brokers[1].manager.Serve(serialized(t, req))
	if acked != nil {
		t.Fatalf("m2 is on both replicas: %v", acked)
	}
	if hw := w.partition(2, "t").Log().HighWatermark(); hw != 1 {
		t.Fatalf("the follower knows a high watermark of %d", hw)
	}
	w.brokers[2].kill()
	w.brokers[2].start()
	w.brokers[1].kill()
	// Broker 2 restarted before its session expired, so it is still in the ISR, and can be elected.
	w.change(elect("t", 2, 2, 1))
	w.deliver(2)
	w.brokers[1].start()
	w.settle()
	w.same("t", []string{"m1@0", "m2@0"}, 1, 2)
}

// This is scenario 2 of KIP-101: replica divergence on restart after multiple hard failures.
// Brokers A and B crash and lose their unsynced records. B restarts first and becomes the leader.
// It writes a new record at an offset where A still has an old one. If A truncated only to its high
// watermark, it would keep the old record.
func TestKIP101LogsConvergeAfterHardFailures(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	w.produce(1, "t", AcksLeader, nil, "m1")
	w.fetch(2, 1)
	w.fetch(2, 1)
	if err := w.partition(2, "t").Log().Flush(1); err != nil {
		t.Fatal(err)
	}
	w.produce(1, "t", AcksLeader, nil, "m2")
	w.fetch(2, 1)
	w.fetch(2, 1)
	w.fetch(2, 1) // both have m1 and m2, and know that they are committed
	if err := w.partition(1, "t").Log().Flush(2); err != nil {
		t.Fatal(err)
	}
	for _, b := range w.brokers {
		_ = b.dirs.Checkpoint()
		b.cut(nil)
	}
	w.change(elect("t", metadata.NoLeader))
	w.change(elect("t", 2, 2)) // B restarts first and wins an unclean election
	w.brokers[2].start()
	w.same("t", []string{"m1@0"}, 2)
	w.produce(2, "t", AcksLeader, nil, "m3")
	w.brokers[1].start()
	w.same("t", []string{"m1@0", "m2@0"}, 1)
	w.settle()
	w.same("t", []string{"m1@0", "m3@2"}, 1, 2)
}

// KIP-279: logs diverge after fast leader changes. A leads in epoch 0, B in epoch 1, and A again in
// epoch 2. Each writes records that the other does not fetch. B then asks A where epoch 1 ends. A
// never had epoch 1, so it must answer with the end of epoch 0.
func TestKIP279LogsConvergeAfterFastFailovers(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	w.produce(1, "t", AcksLeader, nil, "a0")
	w.settle()
	w.produce(1, "t", AcksLeader, nil, "a1", "a2") // B does not fetch them
	w.change(elect("t", 2, 2))                     // A is cut off, and B wins an unclean election
	w.deliver(2)
	w.produce(2, "t", AcksLeader, nil, "b1", "b2", "b3")
	w.change(elect("t", 1, 1)) // A leads again, without having fetched from B
	w.deliver(1)
	w.produce(1, "t", AcksLeader, nil, "a3")
	w.settle()
	w.same("t", []string{"a0@0", "a1@0", "a2@0", "a3@2"}, 1, 2)
	w.isr("t", 1, 2)
}

// This extends the KIP-279 scenario. Two brokers lead in turn for several epochs without fetching
// from each other. The follower then needs several round trips to find where the logs diverge.
func TestTruncationTakesSeveralSteps(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	w.produce(1, "t", AcksLeader, nil, "a0")
	w.settle()
	for i := range 3 {
		w.produce(1, "t", AcksLeader, nil, fmt.Sprint("a", i), fmt.Sprint("A", i))
		w.change(elect("t", 2, 2)) // broker 1 is not told of this election
		w.deliver(2)
		w.produce(2, "t", AcksLeader, nil, fmt.Sprint("b", i))
		w.change(elect("t", 1, 1)) // broker 2 is not told of this election
		w.deliver(1)
	}
	rounds := 0
	w.deliver(2)
	for ; len(w.brokers[2].values("t")) != 7 && rounds < 20; rounds++ {
		w.fetch(2, 1)
	}
	w.same("t", w.brokers[1].values("t"), 1, 2)
	if rounds < 3 {
		t.Errorf("%d rounds: the logs were to take several", rounds)
	}
}

// KIP-320: a follower's fetch with an older leader epoch gets FENCED_LEADER_EPOCH, and one with a
// newer epoch gets UNKNOWN_LEADER_EPOCH. Neither may update the follower's position on the leader.
//
// Otherwise a deposed leader could commit records. A fetch from before a leader change could also
// confirm records that the follower is about to truncate.
func TestKIP320FetchOfAnotherEpochIsFenced(t *testing.T) {
	w := newWorld(t, 1, 2, 3)
	w.topic("t", 1, 2, 3)
	w.produce(1, "t", AcksLeader, nil, "a")
	w.fetch(2, 1)
	old := serialized(t, w.brokers[2].manager.NextFetch(1)) // a fetch from offset 1 in leader epoch 0
	w.brokers[2].manager.FetchBroken(1)
	w.change(elect("t", 1))
	w.deliver(1)
	if resp := w.brokers[1].manager.Serve(old); fetchError(resp) != 74 {
		t.Errorf("fetch in an older epoch: %+v", resp)
	}
	if r := w.partition(1, "t").role.Load().leader.remote[2]; r.endOffset != -1 {
		t.Errorf("it moved the follower to %d", r.endOffset)
	}
	w.change(elect("t", 1))
	w.deliver(2)
	if resp := w.brokers[1].manager.Serve(serialized(t, w.brokers[2].manager.NextFetch(1))); fetchError(resp) != 75 {
		t.Errorf("fetch in a newer epoch: %+v", resp)
	}
	w.settle()
	w.same("t", []string{"a@0"}, 1, 2, 3)
	w.isr("t", 1, 2, 3)
}

// A leader that writes no record still adds its epoch to its leader epoch cache. When it becomes a
// follower, it must remove that entry. Otherwise every fetch would report a diverging epoch.
func TestEmptyEpochDoesNotDivergeForEver(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	w.produce(1, "t", AcksLeader, nil, "a")
	w.settle()
	w.publish(elect("t", 2)) // broker 2 writes no record in epoch 1
	w.change(elect("t", 1))
	w.change(elect("t", 1))
	w.deliver(1) // broker 1 never fetched during epoch 1
	w.settle()
	w.produce(1, "t", AcksLeader, nil, "b")
	w.settle()
	w.same("t", []string{"a@0", "b@3"}, 1, 2)
	w.isr("t", 1, 2)
}

// The leader has deleted records that the follower has not fetched yet. The follower must restart
// its log at the leader's log start offset.
func TestFollowerStartsAnewAtTheLeadersStart(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	w.produce(1, "t", AcksLeader, nil, "a")
	w.settle()
	w.brokers[2].kill()
	w.fence(2)
	w.deliver(1)
	w.produce(1, "t", AcksLeader, nil, "b", "c")
	w.produce(1, "t", AcksLeader, nil, "d", "e", "f")
	// Move the log start offset into the middle of the last batch.
	if _, err := w.partition(1, "t").Log().DeleteRecordsBefore(4); err != nil {
		t.Fatal(err)
	}
	w.brokers[2].start()
	w.settle()
	w.same("t", []string{"e@0", "f@0"}, 1, 2)
	if start := w.partition(2, "t").Log().StartOffset(); start != 4 {
		t.Errorf("the follower's log starts at %d", start)
	}
	w.isr("t", 1, 2)
}

// A follower has fallen behind the leader's log start offset, and must restart its log there. That
// must work even if the connection breaks or the leader epoch changes at any step.
func TestFollowerStartsAnewOverABadConnection(t *testing.T) {
	for broken := range 6 {
		for _, again := range []bool{false, true} {
			w := newWorld(t, 1, 2)
			w.topic("t", 1, 2)
			w.produce(1, "t", AcksLeader, nil, "a")
			w.settle()
			w.brokers[2].kill()
			w.fence(2)
			w.deliver(1)
			w.produce(1, "t", AcksLeader, nil, "b", "c")
			w.settle()
			if _, err := w.partition(1, "t").Log().DeleteRecordsBefore(3); err != nil {
				t.Fatal(err)
			}
			w.produce(1, "t", AcksLeader, nil, "d")
			w.brokers[2].start()
			for range broken {
				w.fetch(2, 1)
			}
			w.brokers[2].manager.NextFetch(1) // this fetch is in flight when the connection breaks
			if again {
				w.change(elect("t", 1))
				w.deliver(2)
			}
			w.brokers[2].manager.FetchBroken(1)
			w.settle()
			w.same("t", []string{"d@0"}, 1, 2)
			w.isr("t", 1, 2)
		}
	}
}

// The leader has lost its log, so it is behind its follower and shares no leader epoch with it. The
// follower must still truncate its log to match.
func TestFollowerBeyondTheLeadersEndIsTruncated(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	w.produce(1, "t", AcksLeader, nil, "a", "b")
	w.produce(1, "t", AcksLeader, nil, "c")
	w.settle()
	w.brokers[1].kill()
	// Broker 1 loses its log, and then wins an unclean election.
	if err := w.brokers[1].fs.RemoveAll("/d/t-0"); err != nil {
		t.Fatal(err)
	}
	w.change(electUncleanly("t", 1))
	w.brokers[1].start()
	w.produce(1, "t", AcksLeader, nil, "x")
	w.settle()
	w.same("t", []string{"x@1"}, 1, 2)
	w.isr("t", 1, 2)
}

// A record is truncated after a leader change, and a different record is committed at its offset.
// Waiting for the commit of the original record must fail with ErrNotLeader.
func TestAwaitedOffsetIsRewritten(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	info := w.produce(1, "t", AcksAll, nil, "a")
	w.change(elect("t", 2, 2))
	w.deliver(1, 2)
	w.produce(2, "t", AcksLeader, nil, "b")
	w.settle()
	w.publish(elect("t", 1))
	w.settle()
	w.same("t", []string{"b@1"}, 1, 2)
	var got error
	w.partition(1, "t").AwaitCommit(info.LastOffset, info.LeaderEpoch, func(err error) { got = err })
	wantErr(t, "an offset of an older epoch that is committed now", got, ErrNotLeader)
}

// A leader has lost a record that its follower has, and has written a longer batch in its place, in
// the same epoch. The follower's log then ends inside that batch.
func TestFollowerWhoseLogEndsInsideABatchOfTheLeader(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	w.produce(1, "t", AcksLeader, nil, "a")
	w.settle()
	w.produce(1, "t", AcksLeader, nil, "lost")
	w.fetch(2, 1)
	w.same("t", []string{"a@0", "lost@0"}, 1, 2)
	w.must(w.partition(1, "t").Log().TruncateTo(1))
	w.produce(1, "t", AcksLeader, nil, "b", "c")
	w.settle()
	w.same("t", []string{"a@0", "b@0", "c@0"}, 1, 2)
	w.isr("t", 1, 2)
}
