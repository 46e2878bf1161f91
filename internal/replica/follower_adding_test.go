package replica

import (
	"testing"

	"gregor/internal/metadata"
)

// When a new replica has joined the ISR, the old one is deleted. From then on a power failure must not take old records.
func TestNewReplicaIsOnDiskBeforeItJoins(t *testing.T) {
	for _, restarted := range []bool{false, true} {
		w := newWorld(t, 1, 2)
		w.topic("t", 1)
		w.produce(1, "t", 1, nil, "a", "b", "c")
		w.addSecondReplica()
		target := w.brokers[2]
		if restarted { // with the whole copy in the page cache, and without an answer of the leader
			copyLog(t, w.partition(1, "t"), w.partition(2, "t"))
			target.kill()
			target.start()
			w.deliver(2)
		}
		w.settle()
		w.isr("t", 1, 2)

		target.cut(nil)
		target.start()
		w.deliver(2)
		w.same("t", []string{"a@0", "b@0", "c@0"}, 2)
	}
}

func (w *world) addSecondReplica(removing ...int32) {
	move := metadata.NewPartitionChangeRecord()
	move.TopicID = id("t")
	move.PartitionID = 0
	move.Replicas = []int32{1, 2}
	move.AddingReplicas = []int32{2}
	move.RemovingReplicas = removing
	move.Directories = []metadata.UUID{metadata.DirUnassigned, metadata.DirUnassigned}
	w.publish(move)
}

// The leader is always a record ahead, and the follower does not learn that it has joined.
func TestNewReplicaSyncsAllThatIsCommittedOnlyIfNoOldOneStays(t *testing.T) {
	for _, removing := range [][]int32{nil, {1}} {
		w := newWorld(t, 1, 2)
		w.topic("t", 1)
		w.addSecondReplica(removing...)
		for range 10 {
			w.produce(1, "t", AcksLeader, nil, "a")
			w.fetch(2, 1)
			w.brokers[1].manager.Tick()
		}
		w.isr("t", 1, 2)
		committed := w.partition(1, "t").Log().HighWatermark()
		w.brokers[2].cut(nil)
		w.brokers[2].start()
		if left := w.partition(2, "t").Log().EndOffset(); (left >= committed) != (removing != nil) {
			t.Errorf("removing %v: a power failure leaves %d records, and %d are committed", removing, left, committed)
		}
	}
}

func copyLog(t *testing.T, leader, follower *Partition) {
	t.Helper()
	slice, err := leader.Log().Read(0, leader.Log().EndOffset(), 1<<20, true)
	if err != nil {
		t.Fatal(err)
	}
	defer slice.Close()
	batches, err := slice.Bytes()
	if err == nil {
		err = follower.role.Load().follower.appendFetched(batches, 0, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
}
