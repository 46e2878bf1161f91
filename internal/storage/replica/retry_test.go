package replica

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// lacks simulates a temporary resource shortage. Each file operation for which the begin callback
// returns true fails with errno. The returned function ends the shortage.
func (d *manyDirs) lacks(errno syscall.Errno, begin func(op vfs.Op, name string) bool) (again func()) {
	hook := func(op vfs.Op, name string) error {
		if begin(op, name) {
			return errno
		}
		return nil
	}
	d.short.Store(&hook)
	return func() { d.short.Store(nil) }
}

// A topic is created while the broker is out of disk space, file descriptors or memory. Its
// partitions must return a retriable error, and must be reported to the controller so that another
// replica can lead. They must serve once the shortage ends.
func TestTopicCreatedOnAFullDiskServesOnceThereIsSpace(t *testing.T) {
	for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EMFILE, syscall.ENOMEM} {
		t.Run(errno.Error(), func(t *testing.T) {
			withDirs(t, func(d *manyDirs) {
				d.publish(&metadata.RegisterBrokerRecord{BrokerID: 2, BrokerEpoch: 1}) // unfenced
				again := d.lacks(errno, func(op vfs.Op, _ string) bool { return op == vfs.OpCreate || op == vfs.OpMkdir })
				d.topic("t", 3)
				_, err := d.partition("t", 0).Append(batch("a"), AcksLeader, NoEpoch, log.Coordinator)
				wantErr(t, "append without a log", err, ErrStorage)
				time.Sleep(5 * time.Second) // simulated time, during which all retries fail
				for i := range int32(3) {
					if got := d.toldOf("t", i); !metadata.IsLostDir(got) {
						t.Errorf("the controller has heard that t-%d is in %v: nobody else leads", i, got)
					}
				}
				if len(d.dirs.Offline()) != 0 {
					t.Error("directories are offline")
				}
				again()
				time.Sleep(3 * time.Second)
				for i := range int32(3) {
					if _, err := d.partition("t", i).Append(batch("a"), AcksLeader, NoEpoch, log.Coordinator); err != nil {
						t.Errorf("t-%d: %v", i, err)
					}
					d.wantTold("t", i)
				}
			})
		})
	}
}

func TestAReplicaComesBackIfAChangeOfTheMetadataOpensItsLogBeforeTheRetry(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.publish(&metadata.RegisterBrokerRecord{BrokerID: 2, BrokerEpoch: 1})
		again := d.lacks(syscall.ENOSPC, func(op vfs.Op, _ string) bool { return op == vfs.OpCreate || op == vfs.OpMkdir })
		d.topic("t", 1)
		time.Sleep(5*time.Second + time.Millisecond)
		again()
		follows := place("t", 0, 2, node, 2)
		follows.LeaderEpoch = 1
		follows.PartitionEpoch = 1
		d.publish(follows)
		time.Sleep(3 * time.Second)
		if d.partition("t", 0).role.Load().follower == nil {
			t.Error("the replica has a log, but does not follow")
		}
		d.wantTold("t", 0)
	})
}

func TestAReplicaComesBackWhoseFilesAFullDiskHasLeftEmpty(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.publish(&metadata.RegisterBrokerRecord{BrokerID: 2, BrokerEpoch: 1})
		d.topic("t", 1)
		p := d.partition("t", 0)
		if _, err := p.Append(batch("a"), AcksLeader, NoEpoch, log.Coordinator); err != nil {
			t.Fatal(err)
		}
		p.Log().SetHighWatermark(1)
		again := d.lacks(syscall.ENOSPC, func(_ vfs.Op, name string) bool { return strings.HasSuffix(name, "10.log") })
		wantErr(t, "truncation", p.Log().TruncateFullyAndStartAt(10), log.ErrDirOffline)
		time.Sleep(5 * time.Second)
		again()
		follows := place("t", 0, 2, node, 2)
		follows.LeaderEpoch = 1
		follows.PartitionEpoch = 1
		follows.ISR = []int32{2}
		follows.Directories = []metadata.UUID{metadata.DirLost, metadata.DirUnassigned}
		d.publish(follows)
		time.Sleep(3 * time.Second)
		if p.role.Load().follower == nil {
			t.Error("the replica does not follow")
		}
	})
}

// toldOf returns the id of the directory that the broker last reported to the controller for a
// replica.
func (d *manyDirs) toldOf(name string, index int32) metadata.UUID {
	d.t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.told[d.partition(name, index).key()]
}

// A truncation fails halfway, which leaves the log unusable. The broker must reopen the log, and
// keep the records below the truncation offset.
func TestFailedLogIsOpenedAgain(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 2)
		p := d.partition("t", 0)
		for i := range 12 {
			if _, err := p.Append(batch(fmt.Sprint(i)), AcksLeader, NoEpoch, log.Coordinator); err != nil {
				t.Fatal(err)
			}
		}
		again := d.lacks(syscall.EMFILE, func(op vfs.Op, name string) bool {
			return strings.Contains(name, "/t-0") && (op == vfs.OpSyncDir || op == vfs.OpOpen)
		})
		old := p.Log()
		wantErr(t, "truncation", old.TruncateTo(2), log.ErrDirOffline)
		synctest.Wait()
		if p.Log() != nil || len(d.dirs.Offline()) != 0 {
			t.Fatalf("log %v, failed directories %d", p.Log(), len(d.dirs.Offline()))
		}
		if _, err := d.partition("t", 1).Append(batch("a"), AcksLeader, NoEpoch, log.Coordinator); err != nil {
			t.Errorf("the next partition of the directory: %v", err)
		}
		time.Sleep(3 * time.Second)
		again()
		time.Sleep(3 * time.Second)
		l := p.Log()
		if l == nil || l == old {
			t.Fatal("the log is not opened again")
		}
		if got := logValues(t, l); len(got) < 2 || got[0] != "0@0" || got[1] != "1@0" {
			t.Errorf("it has %q", got)
		}
		if _, err := p.Append(batch("x"), AcksLeader, NoEpoch, log.Coordinator); err != nil {
			t.Error(err)
		}
	})
}
