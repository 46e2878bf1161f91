package logdirs

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

// copyAll copies batches to a future log until it has caught up with the current log.
func copyAll(from, to *log.Log) error {
	for to.EndOffset() < from.EndOffset() {
		s, err := from.Read(to.EndOffset(), from.EndOffset(), 100, true)
		if err != nil {
			return err
		}
		b, err := s.Bytes()
		s.Close()
		if err != nil {
			return err
		}
		if _, err := to.AppendFollower(b); err != nil {
			return err
		}
	}
	return nil
}

func twoDirs(fsys vfs.FS, clock *logtest.Clock) (*Dirs, error) {
	cfg := log.DefaultConfig()
	cfg.SegmentBytes, cfg.FileDeleteDelayMs = 400, 0
	d, err := Open(Options{Paths: []string{"/a", "/b"}, FS: fsys, Clock: clock.Now, Config: cfg, NodeID: 1})
	if err == nil {
		d.background.stop()
	}
	return d, err
}

func dirID(d *Dirs, path string) [16]byte {
	for _, dir := range d.Dirs() {
		if dir.Path == path {
			return dir.ID
		}
	}
	return [16]byte{}
}

// moveIt opens the log directories and moves partition t-0, whose records are already on disk, to
// /b.
func moveIt(fsys vfs.FS, clock *logtest.Clock) error {
	d, err := twoDirs(fsys, clock)
	if err != nil {
		return err
	}
	defer crash(d)
	l := d.Get("t", 0)
	f, err := d.CreateFuture("t", 0, dirID(d, "/b"))
	if err != nil {
		return err
	}
	if err := copyAll(l, f); err != nil {
		return err
	}
	moved, err := d.Promote("t", 0)
	if err != nil {
		return err
	}
	if _, err := appendLeader(l, logtest.Batch("x"), 0, log.Client); !errors.Is(err, log.ErrClosed) {
		return fmt.Errorf("the old log takes records: %v", err)
	}
	if logDirOf(moved) != "/b" || d.Get("t", 0) != moved ||
		d.Future("t", 0) != nil || moved.HighWatermark() != l.HighWatermark() {
		return fmt.Errorf("moved to %s, high watermark %d", moved.Dir(), moved.HighWatermark())
	}
	_, err = appendLeader(moved, logtest.Batch("after"), 3, log.Client)
	return err
}

// The test crashes a move between log directories at each operation that changes the disk. The
// crash either drops all unsynced changes or keeps them all. Afterwards, all flushed records must
// be in one of the two directories, and an unfinished move must be able to complete.
//
// Crashes that keep a random part of the unsynced changes are not tested. The fake disk could then
// lose both the old and the new name of a renamed directory, which real file systems never do.
func TestMoveSurvivesACrashAtEveryStep(t *testing.T) {
	clock := &logtest.Clock{Ms: logtest.EpochMs}
	prepare := func() *vfstest.Mem {
		disk := vfstest.NewMem(clock.Now)
		d, err := twoDirs(disk, clock)
		if err != nil {
			t.Fatal(err)
		}
		l, err := d.Create("t", [16]byte{1}, 0, dirID(d, "/a"), d.o.Config)
		if err != nil {
			t.Fatal(err)
		}
		for i := range 12 {
			if _, err := appendLeader(l, logtest.ProducerBatch(7, 0, int32(i), fmt.Sprint("v", i)),
				int32(i/5), log.Coordinator); err != nil {
				t.Fatal(err)
			}
		}
		l.SetHighWatermark(11)
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		return disk
	}
	check := func(what string, disk *vfstest.Mem) {
		t.Helper()
		d, err := twoDirs(disk, clock)
		if err != nil {
			t.Fatal(what, err)
		}
		defer d.Close()
		for k, b := range d.broken {
			t.Fatal(what, k, b.err)
		}
		l := d.Get("t", 0)
		if l == nil {
			t.Fatal(what, ": the log is gone")
		}
		got, err := logtest.Values(l, 0)
		if err != nil || len(got) < 12 || got[11] != "11:v11" {
			t.Fatal(what, got, err)
		}
		if n := len(l.Producers()); n != 1 {
			t.Fatalf("%s: %d producers", what, n)
		}
		if logDirOf(l) == "/b" {
			if d.Future("t", 0) != nil {
				t.Fatal(what, ": there is a future log after the move")
			}
			return
		}
		f := d.Future("t", 0)
		if f == nil {
			if f, err = d.CreateFuture("t", 0, dirID(d, "/b")); err != nil {
				t.Fatal(what, err)
			}
		}
		if err := copyAll(l, f); err != nil {
			t.Fatal(what, err)
		}
		if l, err = d.Promote("t", 0); err != nil {
			t.Fatal(what, err)
		}
		if again, err := logtest.Values(l, 0); err != nil || fmt.Sprint(again) != fmt.Sprint(got) {
			t.Fatal(what, again, err)
		}
	}
	for at := 0; ; at++ {
		disk := prepare()
		var changes atomic.Int64 // atomic, because the log directories are opened concurrently
		fsys := &vfs.Fault{FS: disk, Hook: func(op vfs.Op, name string) error {
			if !op.Changes() {
				return nil
			}
			if changes.Add(1) <= int64(at) {
				return nil
			}
			return logtest.ErrPower
		}}
		err := moveIt(fsys, clock)
		check(fmt.Sprintf("operation %d, only what was synced", at), disk.Crash(nil))
		disk.Kill()
		check(fmt.Sprintf("operation %d, killed", at), disk)
		if err == nil {
			if at < 40 {
				t.Errorf("the move took %d operations", at)
			}
			return
		}
	}
}

func TestFutureLogNeedsALogAndAnotherDirectory(t *testing.T) {
	clock := &logtest.Clock{Ms: logtest.EpochMs}
	disk := vfstest.NewMem(clock.Now)
	d, err := twoDirs(disk, clock)
	if err != nil {
		t.Fatal(err)
	}
	a, b := dirID(d, "/a"), dirID(d, "/b")
	_, err = d.CreateFuture("t", 0, b)
	logtest.ExpectError(t, err, logfile.ErrNotFound)
	if _, err := d.Create("t", [16]byte{1}, 0, a, d.o.Config); err != nil {
		t.Fatal(err)
	}
	_, err = d.CreateFuture("t", 0, a)
	logtest.ExpectError(t, err, ErrExists)
	_, err = d.CreateFuture("t", 0, [16]byte{77})
	logtest.ExpectError(t, err, log.ErrDirOffline)
	f, err := d.CreateFuture("t", 0, b)
	if err != nil {
		t.Fatal(err)
	}
	if name := filepath.Base(f.Dir()); !strings.HasPrefix(name, "t-0.") ||
		!strings.HasSuffix(name, "-future") || d.DirOf(f) != b || d.Get("t", 0) == f {
		t.Error(f.Dir())
	}
	n := 0
	for range d.All() {
		n++
	}
	if n != 1 || d.Dirs()[1].Logs != 1 || len(d.Futures()) != 1 {
		t.Error(n, d.Dirs())
	}
	_, err = d.CreateFuture("t", 0, b)
	logtest.ExpectError(t, err, ErrExists)
	if err := d.DeleteFuture("t", 0); err != nil || d.Future("t", 0) != nil || vfs.Exists(disk, f.Dir()) || d.Dirs()[1].Logs != 0 {
		t.Error(err, d.Dirs())
	}
	if f, err = d.CreateFuture("t", 0, b); err != nil {
		t.Fatal(err)
	}
	if err := d.Delete(ident.TopicPartition{Topic: "t", Partition: 0}); err != nil || d.Future("t", 0) != nil || vfs.Exists(disk, f.Dir()) {
		t.Error("a deleted partition's future log is left:", err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}

// Promote replaces a log with its future log and deletes the original. So it must check for itself
// that the future log has caught up, instead of trusting its caller.
func TestIncompleteCopyIsNotPromoted(t *testing.T) {
	f := newDirsFixture(t)
	d := f.open()
	defer f.close(d)
	l := f.create(d, "t", 0)
	put(t, l, "a")
	_, err := d.CreateFuture("t", 0, d.Dirs()[1].ID)
	f.must(err)
	if _, err := d.Promote("t", 0); !errors.Is(err, log.ErrUnexpectedOffset) || d.Get("t", 0) != l {
		t.Errorf("an empty copy: got the error %v, want a refusal", err)
	}
}
