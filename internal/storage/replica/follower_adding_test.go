package replica

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica/fetcher"
)

// In a reassignment, the old replica is deleted once the new one joins the ISR. So the new replica
// must sync its records before it joins, or a power failure could lose them.
func TestNewReplicaIsOnDiskBeforeItJoins(t *testing.T) {
	for _, restarted := range []bool{false, true} {
		w := newWorld(t, 1, 2)
		w.topic("t", 1)
		w.produce(1, "t", 1, nil, "a", "b", "c")
		w.addReplica(2)
		target := w.brokers[2]
		// The new replica restarts when all records are in its page cache, before it has received a
		// response from the leader.
		if restarted {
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

func (w *world) addReplica(added int32, removing ...int32) {
	move := metadata.NewPartitionChangeRecord()
	move.TopicID = id("t")
	move.PartitionID = 0
	move.Replicas = append(slices.Clone(w.truth.Partition("t", 0).Replicas), added)
	move.AddingReplicas = []int32{added}
	move.RemovingReplicas = removing
	move.Directories = slices.Repeat([]metadata.UUID{metadata.DirUnassigned}, len(move.Replicas))
	w.publish(move)
}

// joinUnderLoad lets a follower join the ISR while the leader appends a record before each fetch.
// The follower is not told about the ISR change.
func (w *world) joinUnderLoad(leader, follower int32) {
	w.t.Helper()
	for range 10 {
		w.produce(leader, "t", AcksLeader, nil, "a")
		w.fetch(follower, leader)
		w.brokers[leader].manager.Tick()
	}
	w.isr("t", leader, follower)
}

// survivesPowerFailure cuts a follower's power and restarts it. It reports whether the follower
// still has all committed records.
func (w *world) survivesPowerFailure(leader, follower int32) bool {
	committed := w.partition(leader, "t").Log().HighWatermark()
	w.brokers[follower].cut(nil)
	w.brokers[follower].start()
	return w.partition(follower, "t").Log().EndOffset() >= committed
}

func TestNewReplicaSyncsAllThatIsCommittedOnlyIfNoOldOneStays(t *testing.T) {
	for _, removing := range [][]int32{nil, {1}} {
		w := newWorld(t, 1, 2)
		w.topic("t", 1)
		w.addReplica(2, removing...)
		w.joinUnderLoad(1, 2)
		if got := w.survivesPowerFailure(1, 2); got != (removing != nil) {
			t.Errorf("removing %v: all committed records are on the new disk: %t", removing, got)
		}
	}
}

// An empty partition still has its end offset. If that were lost, new records would get offsets
// that consumer groups have already committed.
func TestNewReplicaOfAnEmptiedPartitionSyncsItsOffset(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1)
	w.produce(1, "t", AcksLeader, nil, "a", "b", "c")
	w.must(w.partition(1, "t").RaiseStart(3, NoEpoch))
	w.addReplica(2, 1)
	w.settle()
	w.isr("t", 1, 2)
	if !w.survivesPowerFailure(1, 2) {
		t.Error("a power failure takes the end offset from the new replica")
	}
}

func TestNewReplicaSyncsAgainAfterATruncation(t *testing.T) {
	w := newWorld(t, 1, 2, 3)
	w.topic("t", 1, 2)
	w.produce(1, "t", AcksLeader, nil, "a")
	w.settle()
	w.addReplica(3, 1, 2)
	w.produce(1, "t", AcksLeader, nil, slices.Repeat([]string{"not at broker 2"}, 20)...)
	w.fetch(3, 1)
	w.brokers[1].kill()
	w.fence(1)
	w.deliver(2, 3)
	w.joinUnderLoad(2, 3)
	if !w.survivesPowerFailure(2, 3) {
		t.Error("a power failure takes committed records from the new replica")
	}
}

func TestNewReplicaJoinsAlthoughItsSyncsAreSlow(t *testing.T) {
	for _, test := range []struct {
		slowEvery    int
		partOfLag    float64 // a slow sync's duration, relative to replica.lag.time.max.ms
		keepsSyncing bool
	}{{1, 2, false}, {2, 0.5, true}} {
		w := newWorld(t, 1, 2)
		target := w.stop(2)
		syncs := 0
		target.diskHook = func(op vfs.Op, name string) error {
			if op != vfs.OpSync || !strings.HasSuffix(name, ".log") {
				return nil
			}
			syncs++
			if syncs%test.slowEvery == 0 {
				w.clock = w.clock.Add(time.Duration(test.partOfLag * float64(target.manager.lag())))
			}
			return nil
		}
		target.start()
		w.topic("t", 1)
		w.addReplica(2, 1)
		w.joinUnderLoad(1, 2)
		if got := w.survivesPowerFailure(1, 2); got != test.keepsSyncing {
			t.Errorf("%+v: all committed records are on the new disk: %t", test, got)
		}
	}
}

// Each flush occupies a thread, and its end must resume the replica without a poll.
func TestNewReplicasFlushInGroupsAndFetchRightAfterwards(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		const partitions = 3 * (workersPerLane + 10) // on three disks
		conn := &idleLeader{}
		o := d.manager.o
		o.Connect = func(context.Context, int32) (fetcher.Conn, error) { return conn, nil }
		d.manager.Close()
		d.manager = NewManager(o)
		records := []metadata.Record{&metadata.TopicRecord{Name: "t", TopicID: id("t")}}
		var changes []metadata.Record
		for index := range int32(partitions) {
			records = append(records, place("t", index, node, node, 2))
			change := elect("t", 2, 2)
			change.PartitionID = index
			change.AddingReplicas = []int32{node}
			changes = append(changes, change)
		}
		d.publish(records...)
		for index := range int32(partitions) {
			_, err := d.partition("t", index).Append(batch("a"), AcksLeader, NoEpoch, log.Client)
			wantErr(t, "an append", err, nil)
		}
		var flushing atomic.Int32
		release := make(chan struct{})
		d.short.Store(new(func(op vfs.Op, name string) error {
			if op == vfs.OpSync && strings.HasSuffix(name, ".log") {
				flushing.Add(1)
				<-release
			}
			return nil
		}))
		d.publish(changes...)
		synctest.Wait()
		if got := flushing.Load(); got != 3*workersPerLane || conn.fetches.Load() > 0 {
			t.Errorf("%d flushes run after %d fetches, want %d after none", got, conn.fetches.Load(), 3*workersPerLane)
		}
		close(release)
		synctest.Wait()
		if flushing.Load() != partitions || conn.fetches.Load() == 0 {
			t.Errorf("%d fetches follow %d flushes, want some after %d", conn.fetches.Load(), flushing.Load(), partitions)
		}
	})
}

// The leader waits for the follower whether the flush runs or waits for its turn.
func TestWaitForAWorkerCountsAsASlowSync(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.publish(&metadata.TopicRecord{Name: "t", TopicID: id("t")}, place("t", 0, node, node))
		p := d.partition("t", 0)
		for range workersPerLane {
			d.manager.workers.runInBackground(laneKey{p.dir(), shortJoinJob}, func() { time.Sleep(d.manager.lag()) })
		}
		f := &follower{p: p, log: p.Log()}
		f.joinSync.hasSynced = true
		f.startSync(0)
		time.Sleep(d.manager.lag())
		synctest.Wait()
		if got := f.joinSync.slowSyncs.Load(); got != 1 {
			t.Errorf("%d slow syncs are counted, want 1", got)
		}
	})
}

// In a large reassignment the flushes of whole logs can occupy their workers for minutes. An empty
// replica would copy nothing meanwhile, and one that has caught up would blame its disk.
func TestShortSyncOfANewReplicaOvertakesWholeLogs(t *testing.T) {
	for _, hasRecords := range []bool{false, true} {
		withDirs(t, func(d *manyDirs) {
			d.publish(&metadata.TopicRecord{Name: "t", TopicID: id("t")}, place("t", 0, node, node))
			p := d.partition("t", 0)
			wantErr(t, "skipping ahead", p.Log().TruncateFullyAndStartAt(100), nil)
			if hasRecords {
				_, err := p.Append(batch("a"), AcksLeader, NoEpoch, log.Client)
				wantErr(t, "an append", err, nil)
			}
			release := make(chan struct{})
			defer close(release)
			for range workersPerLane {
				d.manager.workers.runInBackground(laneKey{p.dir(), joinJob}, func() { <-release })
			}
			f := &follower{p: p, log: p.Log()}
			f.joinSync.hasSynced = hasRecords
			f.startSync(p.Log().EndOffset())
			synctest.Wait()
			if f.joinSync.upTo.Load() != p.Log().EndOffset() {
				t.Errorf("with records %t: the sync waits for the flushes of other replicas", hasRecords)
			}
		})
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
		err = follower.role.Load().follower.AppendFetched(fetcher.Fetched{Records: batches}, fetcher.WaitForAll)
	}
	if err != nil {
		t.Fatal(err)
	}
}
