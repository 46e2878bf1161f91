package replica

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// threeRecords is a topic on brokers 1 and 2 that both have three records of, with a controller
// that knows of log directories.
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

// withoutFetches lets two seconds pass in which brokers hear of the metadata, and no fetch arrives.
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

// underWay is a fetch that was sent and will arrive late; its connection has ended.
func (w *world) underWay(from, to int32) kmsg.Request {
	w.t.Helper()
	req := serialized(w.t, w.brokers[from].manager.NextFetch(to))
	w.brokers[from].manager.FetchBroken(to)
	return req
}

// isEmptyAndOut fails if broker 2 has records, or is in the ISR without one.
func (w *world) isEmptyAndOut() {
	w.t.Helper()
	w.same("t", nil, 2)
	w.isr("t", 1)
}

// A replica is made anew, and its first fetch is held up. The leader remembers what the log before
// had told, and must not take the empty one into the ISR by that: if the leader died, everything
// would be lost.
func TestReplicaMadeAnewJoinsByItsOwnFetch(t *testing.T) {
	for _, old := range []bool{false, true} {
		t.Run(fmt.Sprintf("old controller %v", old), func(t *testing.T) {
			w, want := threeRecords(t)
			w.oldController = old
			w.canRepair(2)
			b, p := w.brokers[2], w.partition(2, "t")
			l := p.Log()
			stale := w.underWay(2, 1) // of the log before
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

// A damaged log is kept until the controller has taken the replica for lost: the leader would
// believe that it is still there.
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

// A broker comes back with an empty disk in the place of the one it had.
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

// A replica is taken away and given back, and the leader hears of both at once.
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

// The directory that the metadata names is not the one that was fetched for: whatever is there, it
// was never heard of.
func TestOtherDirectoryJoinsByItsOwnFetch(t *testing.T) {
	w, want := threeRecords(t)
	w.canRepair(2)
	w.fence(2)
	r := metadata.NewPartitionChangeRecord()
	r.TopicID, r.PartitionID, r.Directories = id("t"), 0, []metadata.UUID{metadata.DirUnassigned, {9, 9}}
	w.change(r, &metadata.BrokerRegistrationChangeRecord{BrokerID: 2, BrokerEpoch: w.brokers[2].epoch, Fenced: -1})
	for range 5 { // only the leader hears of it
		w.deliver(1)
		w.clock = w.clock.Add(time.Second)
		w.brokers[1].manager.Tick()
	}
	w.isr("t", 1)
	w.settle() // the broker says where its log is
	w.same("t", want, 1, 2)
	w.isr("t", 1, 2)
}

// A replica that moved to another directory has all that it had, and nothing to fetch. It must come
// back into the ISR all the same.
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
