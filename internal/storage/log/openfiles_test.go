package log

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/test/kit"
)

// A node with more replicas than it may open files closes those that are idle, what was written to them synced first. Logs that
// are all busy take turns.
func TestIdleFilesAreClosed(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		const n, limit = 50, 20
		fsys := vfstest.NewMem(nil)
		d, err := OpenDirs(DirsOptions{Paths: []string{"/d"}, FS: fsys, NodeID: 1, MaxOpenFiles: limit, Clock: (&testClock{testEpochMs}).now})
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		for i := range n {
			if _, err := d.Create("t", [16]byte{1}, int32(i), [16]byte{}, DefaultConfig()); err != nil {
				t.Fatal(err)
			}
			if open := d.files.n.Load(); open > int64(i) {
				t.Errorf("%d files are open, %d logs have been written to", open, i)
			}
		}
		for range 3 {
			for i := range n {
				if _, err := d.Get("t", int32(i)).AppendLeader(batch("a"), 0, Client); err != nil {
					t.Fatal(err)
				}
				if open := d.files.n.Load(); open > limit {
					t.Fatalf("%d files are open, the limit is %d", open, limit)
				}
			}
		}
		synctest.Wait()
		var closed []int32
		for l := range d.All() {
			s := l.active()
			s.mu.Lock()
			if s.file == nil {
				closed = append(closed, l.Partition())
			}
			s.mu.Unlock()
		}
		if len(closed) < n-limit {
			t.Errorf("%d files were closed", len(closed))
		}
		after, err := OpenDirs(DirsOptions{Paths: []string{"/d"}, FS: fsys.Crash(nil), NodeID: 1, Stepped: true})
		if err != nil {
			t.Fatal(err)
		}
		defer after.Close()
		for _, i := range closed {
			if got, err := values(after.Get("t", i), 0); err != nil || len(got) != 3 {
				t.Errorf("partition %d: its file was closed, and a power failure leaves %v: %v", i, got, err)
			}
		}
		for l := range d.All() {
			if got, err := values(l, 0); err != nil || fmt.Sprint(got) != "[0:a 1:a 2:a]" {
				t.Error(got, err)
			}
		}
	})
}

// Want of descriptors is no failure of the disk: the append is refused, and a later one goes through.
func TestNoDescriptorLeft(t *testing.T) {
	var short atomic.Bool
	fsys := &vfs.Fault{FS: vfstest.NewMem(nil), Hook: func(op vfs.Op, name string) error {
		if short.Load() && (op == vfs.OpOpen || op == vfs.OpCreate) && strings.HasSuffix(name, logSuffix) {
			return syscall.EMFILE
		}
		return nil
	}}
	d, err := OpenDirs(DirsOptions{Paths: []string{"/d"}, FS: fsys, NodeID: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	l, err := d.Create("t", [16]byte{1}, 0, [16]byte{}, DefaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	short.Store(true)
	if _, err := l.AppendLeader(batch("a"), 0, Client); !errors.Is(err, ErrTooManyFiles) || errors.Is(err, ErrDirOffline) {
		t.Fatal(err)
	}
	if _, err := d.Create("t", [16]byte{1}, 1, [16]byte{}, DefaultConfig()); !errors.Is(err, ErrTooManyFiles) {
		t.Fatal(err)
	}
	short.Store(false)
	if _, err := l.AppendLeader(batch("a"), 0, Client); err != nil {
		t.Fatal(err)
	}
	if got, err := values(l, 0); err != nil || fmt.Sprint(got) != "[0:a]" {
		t.Error(got, err)
	}
	if d.Dirs()[0].Err != nil {
		t.Error(d.Dirs()[0].Err)
	}
}

// What is not written to costs the disk no sync: a thousand partitions are made, led and closed without one.
func TestEmptyLogsAreNotSynced(t *testing.T) {
	var syncs atomic.Int64
	fsys := &vfs.Fault{FS: vfstest.NewMem(nil), Hook: func(op vfs.Op, name string) error {
		if (op == vfs.OpSync || op == vfs.OpSyncDir) && strings.Contains(name, "/t-") {
			syncs.Add(1)
		}
		return nil
	}}
	for _, kill := range []bool{false, true, true, false} {
		d, err := OpenDirs(DirsOptions{Paths: []string{"/d"}, FS: fsys, NodeID: 1})
		if err != nil {
			t.Fatal(err)
		}
		for i := range int32(10) {
			l := d.Get("t", i)
			if l == nil {
				if l, err = d.Create("t", [16]byte{1}, i, [16]byte{}, DefaultConfig()); err != nil {
					t.Fatal(err)
				}
			}
			if err := l.AssignEpoch(l.LatestEpoch()+1, 0); err != nil {
				t.Fatal(err)
			}
		}
		if kill {
			crash(d)
		} else if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		if n := syncs.Load(); n != 0 {
			t.Fatalf("%d syncs", n)
		}
	}
}
