package logdirs

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

// After a power failure, a recovery that is killed repeatedly must reach the same result as an
// uninterrupted recovery.
func TestStartIsKilledAfterAPowerFailure(t *testing.T) {
	clock := &logtest.Clock{Ms: logtest.EpochMs}
	for seed := range kit.Seeds(kit.Size(8, 40)) {
		disk := vfstest.NewMem(clock.Now)
		d, err := crashDirs(disk, clock)
		if err != nil {
			t.Fatal(err)
		}
		l, err := d.Create("t", [16]byte{1}, 0, [16]byte{}, d.o.Config)
		if err != nil {
			t.Fatal(err)
		}
		for i := range 12 {
			if _, err := appendLeader(l, logtest.Batch(fmt.Sprint(i)), 0, log.Client); err != nil {
				t.Fatal(err)
			}
		}
		for _, dir := range []string{"/", "/d", "/d/t-0"} {
			if err := disk.SyncDir(dir); err != nil {
				t.Fatal(err)
			}
		}
		after := func() *vfstest.Mem { return disk.Crash(rand.New(rand.NewPCG(seed, 7))) }
		look := func(left *vfstest.Mem) string {
			d, err := crashDirs(left, clock)
			if err != nil {
				t.Fatal(err)
			}
			defer d.Close()
			if err := d.Broken("t", 0); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			got, err := logtest.Values(d.Get("t", 0), 0)
			if err != nil {
				t.Fatal(err)
			}
			return fmt.Sprint(got)
		}
		want, killed := look(after()), after()
		for at := 0; at < 40; at += 1 + int(seed%7) {
			n := 0
			d, err := crashDirs(&vfs.Fault{FS: killed, Hook: func(op vfs.Op, _ string) error {
				if op.Changes() {
					n++
				}
				if n > at {
					return logtest.ErrPower
				}
				return nil
			}}, clock)
			if err == nil {
				abandonAll(d)
			}
			killed.Kill()
		}
		if got := look(killed); got != want {
			t.Errorf("seed %d: %s after starts that were killed, %s without them", seed, got, want)
		}
	}
}

// After a failed fsync, the kernel marks the pages as clean although they are not on disk. The next
// start must write them again, so that the records it recovers also survive a power failure.
func TestFailedSyncIsWrittenAgain(t *testing.T) {
	clock := &logtest.Clock{Ms: logtest.EpochMs}
	disk := vfstest.NewMem(clock.Now)
	fail := false
	d, err := crashDirs(&vfs.Fault{FS: disk, Hook: func(op vfs.Op, name string) error {
		if fail && op == vfs.OpSync && strings.HasSuffix(name, logfile.LogSuffix) {
			return &vfs.LostSync{Err: syscall.EIO}
		}
		return nil
	}}, clock)
	if err != nil {
		t.Fatal(err)
	}
	l, err := d.Create("t", [16]byte{1}, 0, [16]byte{}, d.o.Config)
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range []string{"a", "b"} {
		if _, err := appendLeader(l, logtest.Batch(v), 0, log.Client); err != nil {
			t.Fatal(err)
		}
		fail = v == "b"
		if err := l.Flush(l.EndOffset()); (err != nil) != fail {
			t.Fatal(v, err)
		}
	}
	abandonAll(d)
	disk.Kill()
	if d, err = crashDirs(disk, clock); err != nil { // recovery sees both records in the page cache
		t.Fatal(err)
	}
	abandonAll(d)
	d, err = crashDirs(disk.Crash(nil), clock)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := logtest.Values(d.Get("t", 0), 0); err != nil || fmt.Sprint(got) != "[0:a 1:b]" {
		t.Error(got, err)
	}
}
