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
		move := metadata.NewPartitionChangeRecord()
		move.TopicID = id("t")
		move.PartitionID = 0
		move.Replicas = []int32{1, 2}
		move.AddingReplicas = []int32{2}
		move.Directories = []metadata.UUID{metadata.DirUnassigned, metadata.DirUnassigned}
		w.publish(move)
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
