package logdirs

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

// syncingDisk is an in-memory disk that counts the fsyncs of individual files. It can also make a
// sync of the whole file system fail.
type syncingDisk struct {
	*vfs.Fault
	mem   *vfstest.Mem
	syncs int
	fails int // which upcoming file system sync fails: 1 is the next, 0 is none
}

func newSyncingDisk(mem *vfstest.Mem) *syncingDisk {
	d := &syncingDisk{mem: mem}
	d.Fault = &vfs.Fault{FS: mem, Hook: func(op vfs.Op, name string) error {
		if op == vfs.OpSync {
			d.syncs++
		}
		return nil
	}}
	return d
}

func (d *syncingDisk) OpenDisk(name string) (vfs.Disk, error) {
	whole, err := d.mem.OpenDisk(name)
	return failingDisk{whole, d}, err
}

type failingDisk struct {
	vfs.Disk
	d *syncingDisk
}

func (f failingDisk) Sync() error {
	f.d.fails--
	if f.d.fails == 0 {
		return syscall.EIO
	}
	return f.Disk.Sync()
}

// Closing many modified logs takes only a few syncs: the whole file system is synced once before
// and once after the logs are closed. A power failure follows. The test has three cases:
//   - Both syncs succeed. Nothing is lost, and the next start finds a clean shutdown.
//   - The first sync fails. Each file is synced individually instead.
//   - The second sync fails. The shutdown is not marked as clean, so the next start recovers the
//     logs.
func TestCloseSyncsTheDiskOnce(t *testing.T) {
	const logs, records = 40, 7
	for fails := range 3 {
		t.Run(fmt.Sprint("fails=", fails), func(t *testing.T) {
			mem := vfstest.NewMem(nil)
			disk := newSyncingDisk(mem)
			cfg := *log.DefaultConfig()
			cfg.SegmentBytes = 300
			open := func(fsys vfs.FS) *Dirs {
				t.Helper()
				d, err := Open(Options{Paths: []string{"/d"}, FS: fsys, NodeID: 1, ClusterID: "c", Config: &cfg, Stepped: true})
				if err != nil {
					t.Fatal(err)
				}
				return d
			}
			d := open(disk)
			for i := range int32(logs) {
				l, err := d.Create("t", [16]byte{1}, i, [16]byte{}, &cfg)
				if err != nil {
					t.Fatal(err)
				}
				for k := range records {
					if _, err := appendLeader(l, logtest.ProducerBatch(7, 0, int32(k), fmt.Sprint(k)), int32(k), log.Client); err != nil {
						t.Fatal(err)
					}
				}
			}
			disk.syncs, disk.fails = 0, fails
			if err := d.Close(); errors.Is(err, syscall.EIO) != (fails == 2) {
				t.Fatal(err)
			}
			if one := disk.syncs > logs/2; one != (fails == 1) {
				t.Errorf("%d files of %d logs were synced one by one", disk.syncs, logs)
			}
			after := mem
			if fails < 2 {
				after = mem.Crash(nil)
			}
			d = open(after)
			defer d.Close()
			if clean := d.dirs[0].clean; clean != (fails < 2) {
				t.Errorf("a clean shutdown was found: %v", clean)
			}
			if lost := d.dirs[0].pagesLost; lost != (fails == 2) {
				t.Errorf("the start writes again what may not be on disk: %v", lost)
			}
			for i := range int32(logs) {
				if got, err := logtest.Values(d.Get("t", i), 0); err != nil || len(got) != records {
					t.Fatalf("log %d has %v: %v", i, got, err)
				}
			}
		})
	}
}

// Close is called while the directories of many deleted logs are being removed. It must not wait
// for all of them. The next start removes the rest.
func TestCloseDoesNotWaitForRemovals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const logs = 30
		mem := vfstest.NewMem(nil)
		var removed atomic.Int32
		gate := make(chan struct{})
		fsys := &vfs.Fault{FS: mem, Hook: func(op vfs.Op, name string) error {
			if op == vfs.OpRemove && strings.HasSuffix(name, logfile.DeleteDirSuffix) {
				removed.Add(1)
				<-gate
			}
			return nil
		}}
		o := Options{Paths: []string{"/d"}, FS: fsys, NodeID: 1, ClusterID: "c"}
		d, err := Open(o)
		if err != nil {
			t.Fatal(err)
		}
		var names []ident.TopicPartition
		for i := range int32(logs) {
			if _, err := d.Create("t", [16]byte{1}, i, [16]byte{}, d.o.Config); err != nil {
				t.Fatal(err)
			}
			names = append(names, ident.TopicPartition{Topic: "t", Partition: i})
		}
		if err := d.Delete(names...); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour) // fake time
		if removed.Load() != 1 {
			t.Fatalf("%d removals are under way", removed.Load())
		}
		closed := make(chan error)
		go func() { closed <- d.Close() }()
		synctest.Wait()
		close(gate)
		if err := <-closed; err != nil || removed.Load() != 1 {
			t.Errorf("the end waited for %d removals: %v", removed.Load(), err)
		}
		if d, err = Open(o); err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		time.Sleep(time.Minute)
		if removed.Load() != logs {
			t.Errorf("%d of %d deleted logs are removed after a restart", removed.Load(), logs)
		}
	})
}
