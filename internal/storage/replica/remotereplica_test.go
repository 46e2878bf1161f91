package replica

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// threeRecords returns a cluster in which brokers 1 and 2 both have the same three records of topic
// "t". Its metadata.version is high enough to track each replica's log directory.
func threeRecords(t *testing.T) (w *world, want []string) {
	t.Helper()
	w = newWorld(t, 1, 2)
	w.publish(&metadata.FeatureLevelRecord{Name: metadata.MetadataVersionFeature, FeatureLevel: metadata.MaxMetadataVersion})
	w.topic("t", 1, 2)
	for i := range 3 {
		w.produce(1, "t", AcksAll, nil, fmt.Sprint(i))
		want = append(want, fmt.Sprintf("%d@0", i))
	}
	w.settle()
	w.isr("t", 1, 2)
	w.same("t", want, 1, 2)
	return w, want
}

// withoutFetches advances the clock by two seconds. During that time, brokers receive metadata
// updates, but no fetch request is delivered.
func (w *world) withoutFetches() {
	w.t.Helper()
	for range 20 {
		w.deliver(w.ids()...)
		w.clock = w.clock.Add(100 * time.Millisecond)
		for _, id := range w.ids() {
			if b := w.brokers[id]; b.up {
				b.manager.Tick()
			}
		}
	}
}

// underWay takes a follower's next fetch request, and then breaks the follower's connection. It
// returns the request, so that the test can deliver it late.
func (w *world) underWay(from, to int32) kmsg.Request {
	w.t.Helper()
	req := serialized(w.t, w.brokers[from].manager.NextFetch(to))
	w.brokers[from].manager.FetchBroken(to)
	return req
}

// isEmptyAndOut checks that broker 2's replica is empty and is not in the ISR.
func (w *world) isEmptyAndOut() {
	w.t.Helper()
	w.same("t", nil, 2)
	w.isr("t", 1)
}

// A follower deletes and recreates its log, and its first new fetch is delayed. The leader still
// remembers the old log's fetch offset, but must not use it to add the empty replica to the ISR. If
// it did and then died, all records would be lost.
func TestReplicaMadeAnewJoinsByItsOwnFetch(t *testing.T) {
	for _, old := range []bool{false, true} {
		t.Run(fmt.Sprintf("old controller %v", old), func(t *testing.T) {
			w, want := threeRecords(t)
			w.oldController = old
			w.canRepair(2)
			b, p := w.brokers[2], w.partition(2, "t")
			l := p.Log()
			stale := w.underWay(2, 1) // a delayed fetch, sent before the log is recreated
			b.manager.leave(p, &repairState{})
			w.settle()
			b.manager.copyAgain(p, l)
			if p.Log() == l {
				t.Fatal("the replica is not made anew")
			}
			w.withoutFetches()
			w.isEmptyAndOut()
			if !old {
				w.brokers[1].manager.Serve(stale)
				w.withoutFetches()
				w.isEmptyAndOut()
			}
			w.settle()
			w.same("t", want, 1, 2)
			w.isr("t", 1, 2)
		})
	}
}

// A follower must not delete and recreate its damaged log before the controller has marked the
// replica as lost. Otherwise the leader would believe that the follower still has the records.
func TestReplicaIsLostBeforeItIsMadeAnew(t *testing.T) {
	w, _ := threeRecords(t)
	w.canRepair(2)
	p := w.partition(2, "t")
	l := p.Log()
	w.fence(2)
	w.deliver(1, 2)
	w.isr("t", 1)
	w.brokers[2].manager.copyAgain(p, l)
	if p.Log() != l {
		t.Error("the log was deleted before the leader could know")
	}
}

// A follower restarts with an empty disk. A delayed fetch from before the restart must not bring it
// back into the ISR. It may rejoin only after it has fetched the records again.
func TestReplacedDiskJoinsByItsOwnFetch(t *testing.T) {
	w, want := threeRecords(t)
	b := w.brokers[2]
	stale := w.underWay(2, 1)
	b.kill()
	w.fence(2)
	b.fs = vfstest.NewMem(w.now)
	b.start()
	w.withoutFetches()
	w.isEmptyAndOut()
	w.brokers[1].manager.Serve(stale)
	w.withoutFetches()
	w.isEmptyAndOut()
	w.settle()
	w.same("t", want, 1, 2)
	w.isr("t", 1, 2)
}

// A follower is removed from the assignment, which deletes its log, and is then added again. The
// leader receives both changes in one metadata update. It must wait for a new fetch before it adds
// the follower to the ISR.
func TestReassignedReplicaJoinsByItsOwnFetch(t *testing.T) {
	w, want := threeRecords(t)
	stale := w.underWay(2, 1)
	away, back := elect("t", 1, 1), metadata.NewPartitionChangeRecord()
	away.Replicas = []int32{1}
	back.TopicID, back.PartitionID, back.Replicas = id("t"), 0, []int32{1, 2}
	w.change(away)
	w.deliver(2)
	w.change(back)
	w.deliver(2)
	w.brokers[1].stepTogether()
	w.withoutFetches()
	w.isEmptyAndOut()
	w.brokers[1].manager.Serve(stale)
	w.withoutFetches()
	w.isEmptyAndOut()
	w.settle()
	w.same("t", want, 1, 2)
	w.isr("t", 1, 2)
}

// The metadata assigns a follower's replica to a different log directory. The follower's earlier
// fetches prove nothing about the log in that directory. So the leader must wait for a new fetch
// before it adds the follower to the ISR.
func TestOtherDirectoryJoinsByItsOwnFetch(t *testing.T) {
	w, want := threeRecords(t)
	w.canRepair(2)
	w.fence(2)
	r := metadata.NewPartitionChangeRecord()
	r.TopicID, r.PartitionID, r.Directories = id("t"), 0, []metadata.UUID{metadata.DirUnassigned, {9, 9}}
	w.change(r, &metadata.BrokerRegistrationChangeRecord{BrokerID: 2, BrokerEpoch: w.brokers[2].epoch, Fenced: -1})
	for range 5 { // deliver the metadata change only to the leader
		w.deliver(1)
		w.clock = w.clock.Add(time.Second)
		w.brokers[1].manager.Tick()
	}
	w.isr("t", 1)
	w.settle() // now the follower receives the metadata too, and fetches
	w.same("t", want, 1, 2)
	w.isr("t", 1, 2)
}

// A follower outside the ISR moves its replica to another log directory. It already has all
// records, so its fetches return nothing. It must still rejoin the ISR.
func TestMovedReplicaComesBack(t *testing.T) {
	w, want := threeRecords(t)
	b := w.brokers[2]
	b.kill()
	w.fence(2)
	b.paths = []string{"/d", "/e"}
	b.start()
	w.canRepair(2)
	w.settle()
	w.isr("t", 1, 2)
	w.fence(2)
	w.settle()
	w.isr("t", 1)
	from := b.dirs.DirOf(w.partition(2, "t").Log())
	for _, d := range b.dirs.Dirs() {
		if d.ID != from {
			if err := b.manager.MoveReplica("t", 0, d.ID); err != nil {
				t.Fatal(err)
			}
		}
	}
	w.settle()
	if b.dirs.DirOf(w.partition(2, "t").Log()) == from {
		t.Fatal("the replica has not moved")
	}
	w.isr("t", 1)
	w.change(&metadata.BrokerRegistrationChangeRecord{BrokerID: 2, BrokerEpoch: b.epoch, Fenced: -1})
	w.settle()
	w.isr("t", 1, 2)
	w.same("t", want, 1, 2)
}
