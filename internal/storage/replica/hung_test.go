package replica

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/test/kit"
)

func (d *manyDirs) freeze(path string) *vfs.Freezer {
	// Let background work finish first. If it blocked on a mutex behind the frozen disk, synctest's
	// fake clock would stop.
	synctest.Wait()
	freezer := &vfs.Freezer{}
	freezer.Freeze(path)
	d.short.Store(new(freezer.Hook))
	d.manager.o.DiskTimeout = time.Second
	return freezer
}

func TestPublishWaitsOnlyOnceForADiskThatIsBehind(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("old", 1)
		freezer := d.freeze("/a")
		defer freezer.Thaw()
		began := time.Now()
		const partitions = 6 * workersPerLane
		d.topic("t", partitions)
		d.topic("u", 3)
		d.publish(elect("old", 2, node, 2))
		if waited := time.Since(began); waited != time.Second {
			t.Errorf("three changes took %v, want one second", waited)
		}
		if leader, _ := d.partition("old", 0).Leader(); leader != 2 {
			t.Error("a change of the role waits for the creation of other logs")
		}
		synctest.Wait()
		for index := range int32(partitions) {
			_, err := d.manager.Partition("t", index)
			d.mu.Lock()
			dir := d.told[ident.TopicIDPartition{TopicID: id("t"), Partition: index}]
			d.mu.Unlock()
			if isBehind := dir == d.dirID("/a"); isBehind != (err != nil) {
				t.Errorf("t-%d: %v, but the controller has heard that it is on the frozen disk: %v", index, err, isBehind)
			}
		}
		freezer.Thaw()
		synctest.Wait()
		for index := range int32(partitions) {
			d.wantTold("t", index)
		}
	})
}

func TestTopicOfTheSameNameWaitsForTheDeletionOnAHungDisk(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 1)
		if _, err := d.partition("t", 0).Append(batch("old"), AcksLeader, NoEpoch, log.Client); err != nil {
			t.Fatal(err)
		}
		freezer := d.freeze("/a/t-0")
		defer freezer.Thaw()
		d.publish(&metadata.RemoveTopicRecord{TopicID: id("t")})
		d.publish(&metadata.TopicRecord{Name: "t", TopicID: id("second")}, place("second", 0, node, node))
		d.publish(&metadata.RemoveTopicRecord{TopicID: id("second")})
		d.publish(&metadata.TopicRecord{Name: "t", TopicID: id("third")}, place("third", 0, node, node))
		freezer.Thaw()
		synctest.Wait()
		p := d.partition("t", 0)
		info, err := p.Append(batch("new"), AcksLeader, NoEpoch, log.Client)
		if err != nil || info.FirstOffset != 0 || p.Log().TopicID() != id("third") {
			t.Errorf("appended at %d to a log of %q: %v; want offset 0 of the third topic", info.FirstOffset, p.Log().TopicID(), err)
		}
	})
}

func TestHungDiskRefusesRequestsAndHoldsUpNoOtherMove(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.close()
		d.hangTimeout = time.Second
		d.open()
		d.topic("t", 3) // one partition each in the log directories /a, /b and /c
		write := func(index int32) error {
			_, err := d.partition("t", index).Append(batch("a"), AcksLeader, NoEpoch, log.Client)
			return err
		}
		wantErr(t, "an append", write(1), nil)
		var freezer vfs.Freezer
		defer freezer.Thaw()
		d.short.Store(new(func(op vfs.Op, name string) error {
			if op == vfs.OpWrite && strings.HasPrefix(name, "/a/t-1") && strings.HasSuffix(name, ".log") {
				freezer.Freeze("/a")
			}
			return freezer.Hook(op, name)
		}))
		wantErr(t, "the move that gets stuck", d.manager.MoveReplica("t", 1, d.dirID("/a")), nil)
		synctest.Wait()
		wantErr(t, "the other move", d.manager.MoveReplica("t", 2, d.dirID("/b")), nil)
		time.Sleep(4 * time.Second)
		if path := d.pathOf(d.partition("t", 2)); path != "/b" {
			t.Errorf("the move between healthy disks has left the log in %s", path)
		}
		wantErr(t, "an append on the hung disk", write(0), ErrStorage)
		_, err := d.partition("t", 0).Read(ReadOptions{LastFetchedEpoch: NoEpoch})
		wantErr(t, "a read on the hung disk", err, ErrStorage)

		d.short.Store(nil)
		freezer.Thaw()
		time.Sleep(4 * time.Second)
		wantErr(t, "an append after the hang", write(0), nil)
		if path := d.pathOf(d.partition("t", 1)); path != "/a" {
			t.Errorf("after the hang the move has left the log in %s", path)
		}
	})
}

func TestLeadershipEndsAlthoughAnAppendIsStuck(t *testing.T) {
	var freezer vfs.Freezer
	defer freezer.Thaw()
	f := openFixtureOn(t, &vfs.Fault{FS: vfstest.NewMem(nil), Hook: freezer.Hook}, "/a", "c")
	f.publish(&metadata.TopicRecord{Name: "t", TopicID: id("t")}, place("t", 0, node, node))
	f.manager.o.DiskTimeout = time.Millisecond
	p := f.partition("t", 0)
	_, err := p.Append(batch("first"), AcksLeader, NoEpoch, log.Client)
	wantErr(t, "an append before the hang", err, nil)
	freezer.Freeze("/a")
	stuck := make(chan Appended, 1)
	go func() {
		info, _ := p.Append(batch("stuck"), AcksAll, NoEpoch, log.Client)
		stuck <- info
	}()
	kit.Until(t, "the append waits", func() bool { return freezer.Blocks("t-0") })

	f.publish(elect("t", metadata.NoLeader, node), setting("t", "max.message.bytes", "777"))
	_, err = p.Append(batch("late"), AcksLeader, NoEpoch, log.Client)
	wantErr(t, "an append after the election", err, ErrNotLeader)
	if !slices.Contains(f.events, "resign t-0 in 0") {
		t.Errorf("the coordinators have heard only: %s", strings.Join(f.events, ", "))
	}
	if got := p.Log().Config().MaxMessageBytes; got != 777 {
		t.Errorf("the log has max.message.bytes=%d, want the new value", got)
	}
	freezer.Thaw()
	if kit.Receive(t, "the stuck append", stuck).Committed {
		t.Error("a record was committed after the end of the leadership")
	}
	f.manager.Close()
}

func TestHangAtTheBeginningOfAMoveHoldsUpNothingElse(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 3) // one partition each in the log directories /a, /b and /c
		d.topic("u", 1) // its partition is in the log directory /a
		freezer := d.freeze("/b")
		defer freezer.Thaw()
		// This move hangs on /b. Its error is ignored, because it may return only after the test
		// has ended.
		go func() { _ = d.manager.MoveReplica("u", 0, d.dirID("/b")) }()
		synctest.Wait()
		wantErr(t, "the other move", d.manager.MoveReplica("t", 2, d.dirID("/a")), nil)
		d.publish(elect("u", 2, node, 2))
		time.Sleep(time.Second)
		if leader, _ := d.partition("u", 0).Leader(); leader != 2 || d.pathOf(d.partition("t", 2)) != "/a" {
			t.Errorf("u-0 has the leader %d, and t-2 is in %s; want 2 and /a", leader, d.pathOf(d.partition("t", 2)))
		}
		freezer.Thaw()
		synctest.Wait()
	})
}

func TestHangAtTheEndOfAMoveReachesTheController(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.close()
		d.hangTimeout = time.Second
		d.open()
		d.topic("t", 1)
		d.publish(&metadata.PartitionChangeRecord{
			TopicID: id("t"), Leader: metadata.NoLeaderChange, Directories: []metadata.UUID{d.dirID("/a")},
		})
		var freezer vfs.Freezer
		defer freezer.Thaw()
		d.short.Store(new(func(op vfs.Op, name string) error {
			if op == vfs.OpRename && strings.HasSuffix(name, "-future") {
				freezer.Freeze("/b")
			}
			return freezer.Hook(op, name)
		}))
		p := d.partition("t", 0)
		d.manager.o.SeveralDisks = true
		d.runMove(func() { wantErr(t, "the move", d.manager.MoveReplica("t", 0, d.dirID("/b")), nil) })
		if !freezer.Blocks("-future") {
			t.Fatal("the switch does not hang, want it to wait for the frozen disk")
		}
		_, err := OnDisk(p, func() (int, error) { return 0, freezer.Hook(vfs.OpWrite, "/b") })
		wantErr(t, "a call that waits for the switch", err, ErrLeftBehind)
		time.Sleep(3 * time.Second)
		for _, when := range []string{"at the hang", "after its answer"} {
			d.mu.Lock()
			told := d.told[p.key()]
			d.mu.Unlock()
			if told != d.dirID("/b") {
				t.Fatalf("%s the controller has not heard that the replica depends on the hung disk", when)
			}
			d.publish(&metadata.PartitionChangeRecord{
				TopicID: id("t"), Leader: metadata.NoLeaderChange, Directories: []metadata.UUID{told},
			})
		}
		_, err = p.Append(batch("a"), AcksLeader, NoEpoch, log.Client)
		wantErr(t, "an append during the hang", err, ErrStorage)
		d.short.Store(nil)
		freezer.Thaw()
		time.Sleep(3 * time.Second)
		_, err = p.Append(batch("a"), AcksLeader, NoEpoch, log.Client)
		wantErr(t, "an append after the hang", err, nil)
	})
}

func TestJobsForOneNameKeepTheirOrder(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		ran := make(chan string, 3)
		thaw := make(chan struct{})
		r := &round{}
		r.add(laneKey{dir: d.dirID("/a")}, func() {
			<-thaw
			ran <- "deletion"
		}, ident.TopicPartition{Topic: "t"})
		r.add(laneKey{dir: d.dirID("/b")}, func() { ran <- "namesake" }, ident.TopicPartition{Topic: "T"})
		r.add(laneKey{dir: d.dirID("/b")}, func() { ran <- "other" }, ident.TopicPartition{Topic: "u"})
		d.manager.workers.run(r, time.Second)
		close(thaw)
		if got := []string{<-ran, <-ran, <-ran}; !slices.Equal(got, []string{"other", "deletion", "namesake"}) {
			t.Errorf("the jobs ran in the order %v", got)
		}
	})
}
