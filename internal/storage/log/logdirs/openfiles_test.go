package logdirs

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

// A lack of descriptors is not a disk failure: the append is refused, and a later append succeeds.
func TestLackOfDescriptorsIsRetriable(t *testing.T) {
	var short atomic.Bool
	fsys := &vfs.Fault{FS: vfstest.NewMem(nil), Hook: func(op vfs.Op, name string) error {
		if short.Load() && (op == vfs.OpOpen || op == vfs.OpCreate) && strings.HasSuffix(name, logfile.LogSuffix) {
			return syscall.EMFILE
		}
		return nil
	}}
	d, err := Open(Options{Paths: []string{"/d"}, FS: fsys, NodeID: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	l, err := d.Create("t", [16]byte{1}, 0, [16]byte{}, log.DefaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	short.Store(true)
	if _, err := appendLeader(l, logtest.Batch("a"), 0, log.Client); !errors.Is(err, log.ErrTooManyFiles) ||
		errors.Is(err, log.ErrDirOffline) {
		t.Fatal(err)
	}
	if _, err := d.Create("t", [16]byte{1}, 1, [16]byte{}, log.DefaultConfig()); !errors.Is(err, log.ErrTooManyFiles) {
		t.Fatal(err)
	}
	short.Store(false)
	if _, err := appendLeader(l, logtest.Batch("a"), 0, log.Client); err != nil {
		t.Fatal(err)
	}
	if got, err := logtest.Values(l, 0); err != nil || fmt.Sprint(got) != "[0:a]" {
		t.Error(got, err)
	}
	if d.Dirs()[0].Err != nil {
		t.Error(d.Dirs()[0].Err)
	}
}

// Creating a partition, assigning it a leader epoch and closing it must cause no fsync as long as
// the partition has no records.
func TestEmptyLogsAreNotSynced(t *testing.T) {
	var syncs atomic.Int64
	fsys := &vfs.Fault{FS: vfstest.NewMem(nil), Hook: func(op vfs.Op, name string) error {
		if (op == vfs.OpSync || op == vfs.OpSyncDir) && strings.Contains(name, "/t-") {
			syncs.Add(1)
		}
		return nil
	}}
	for _, kill := range []bool{false, true, true, false} {
		d, err := Open(Options{Paths: []string{"/d"}, FS: fsys, NodeID: 1})
		if err != nil {
			t.Fatal(err)
		}
		for i := range int32(10) {
			l := d.Get("t", i)
			if l == nil {
				if l, err = d.Create("t", [16]byte{1}, i, [16]byte{}, log.DefaultConfig()); err != nil {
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
