package log

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/test/kit"
)

// compactedCopy is a follower's copy of a compacted log: ten offsets from one record to the next, several segments.
func compactedCopy(f *fixture) *Log {
	f.opts.Config.SegmentBytes = 300
	l := f.open()
	for i := range 30 {
		b := batch(fmt.Sprint(i))
		b.SetBaseOffset(int64(10 * i))
		b.SetLeaderEpoch(0)
		if _, err := l.AppendFollower(b); err != nil {
			f.t.Fatal(err)
		}
	}
	return l
}

// The gaps of a compacted log are no lost records: what was flushed stays after a power failure before the next checkpoint.
func TestGapsStayAfterAPowerFailure(t *testing.T) {
	f := newFixture(t)
	l := compactedCopy(f)
	want, err := values(l, 0)
	if err != nil || l.Segments() < 5 {
		t.Fatal(l.Segments(), err)
	}
	if err := l.Flush(l.EndOffset()); err != nil {
		t.Fatal(err)
	}
	f.opts.FS = f.fs.(*vfstest.Mem).Crash(nil)
	f.expect(f.open(), 0, want...)
}

// A gap that a lost tail left in the same log is one: the segments behind it go.
func TestLostTailOfACompactedLog(t *testing.T) {
	f := newFixture(t)
	l := compactedCopy(f)
	first, second := (*l.segments.Load())[0], (*l.segments.Load())[1]
	kept, err := valuesTo(l, 0, second.base)
	if err != nil {
		t.Fatal(err)
	}
	size := int64(len(batch("0")))
	if err := cutFile(f.fs, first.path(logSuffix), first.size.Load()-size); err != nil { // its last record never reached the disk
		t.Fatal(err)
	}
	f.expect(f.open(), 0, kept[:len(kept)-1]...)
}

// A start after a power failure that is killed again and again leaves what one that lives finds.
func TestStartIsKilledAfterAPowerFailure(t *testing.T) {
	clock := &testClock{testEpochMs}
	for seed := range kit.Seeds(kit.Size(14, 40)) {
		disk := vfstest.NewMem(clock.now)
		d, err := crashDirs(disk, clock)
		if err != nil {
			t.Fatal(err)
		}
		l, err := d.Create("t", [16]byte{1}, 0, [16]byte{}, d.o.Config)
		if err != nil {
			t.Fatal(err)
		}
		for i := range 12 {
			if _, err := l.AppendLeader(batch(fmt.Sprint(i)), 0, Client); err != nil {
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
			got, err := values(d.Get("t", 0), 0)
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
					return errPower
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

// The last batch begins some bytes before the end of a page, and only its second page reaches the disk.
func TestTornHead(t *testing.T) {
	for lost := int64(1); lost < 20; lost++ {
		f := newFixture(t)
		l := f.open()
		for range 300 {
			f.append(l, batch("x"))
		}
		pad := 0
		for (l.Size()+int64(len(batch(strings.Repeat("p", pad))))+lost)%4096 != 0 {
			pad++
		}
		f.append(l, batch(strings.Repeat("p", pad)))
		end, at := l.EndOffset(), l.Size()
		if err := l.Flush(end); err != nil {
			t.Fatal(err)
		}
		f.append(l, batch("torn"))
		f.append(l, batch("behind it"))
		path := (*l.segments.Load())[0].path(logSuffix)
		if err := updateFile(f.fs, path, func(file vfs.File) error { _, err := file.WriteAt(make([]byte, lost), at); return err }); err != nil {
			t.Fatal(err)
		}
		f.opts.RecoveryPoint = end
		if got := f.open().EndOffset(); got != end && (got != end+2 || lost > 10) { // zeros that were zeros
			t.Errorf("%d bytes lost: the log ends at %d, flushed was %d", lost, got, end)
		}
	}
}

// After a failed sync the system counts pages as clean that are not on disk. What the next start reads must not depend on them.
func TestFailedSyncIsWrittenAgain(t *testing.T) {
	clock := &testClock{testEpochMs}
	disk := vfstest.NewMem(clock.now)
	fail := false
	d, err := crashDirs(&vfs.Fault{FS: disk, Hook: func(op vfs.Op, name string) error {
		if fail && op == vfs.OpSync && strings.HasSuffix(name, logSuffix) {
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
		if _, err := l.AppendLeader(batch(v), 0, Client); err != nil {
			t.Fatal(err)
		}
		fail = v == "b"
		if err := l.Flush(l.EndOffset()); (err != nil) != fail {
			t.Fatal(v, err)
		}
	}
	abandonAll(d)
	disk.Kill()
	if d, err = crashDirs(disk, clock); err != nil { // it reads both
		t.Fatal(err)
	}
	abandonAll(d)
	d, err = crashDirs(disk.Crash(nil), clock)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := values(d.Get("t", 0), 0); err != nil || fmt.Sprint(got) != "[0:a 1:b]" {
		t.Error(got, err)
	}
}
