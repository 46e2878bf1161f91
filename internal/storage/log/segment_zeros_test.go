package log

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

// sizes returns the size of a segment file with its zero padding, and the size of the log's
// batches.
func sizes(t *testing.T, f *fixture, base int64, l *Log) (file, written int64) {
	t.Helper()
	info, err := f.fs.Stat(logfile.SegmentPath(f.opts.Dir, base, logfile.LogSuffix))
	if err != nil {
		t.Fatal(err)
	}
	return info.Size(), l.Size()
}

// With flush.messages=1, the segment file is extended with zeros in advance, and small appends
// overwrite them. So most fsyncs do not have to persist a new file size.
func TestFlushedAppendsOverwriteZeros(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.FlushMessages = 1
	l := f.open()
	grown, last := 0, int64(0)
	for i := range 2000 {
		f.append(l, logtest.Batch(fmt.Sprint(i)))
		file, written := sizes(t, f, 0, l)
		if file < written || file > 2*written+zeroBlock || file%zeroBlock != 0 {
			t.Fatalf("%d bytes are written in a file of %d", written, file)
		}
		if file != last {
			grown, last = grown+1, file
		}
	}
	if grown > 10 {
		t.Error("the file grew", grown, "times")
	}
	for l.Size() <= last {
		f.append(l, logtest.Batch(strings.Repeat("x", 3*maxZeroedAppend)))
	}
	if file, written := sizes(t, f, 0, l); file != written {
		t.Errorf("zeros were written behind a large batch: %d bytes, %d of them written", file, written)
	}
	f.append(l, logtest.Batch("and a small one"))
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if file, written := sizes(t, f, 0, l); file != written {
		t.Errorf("after it was closed: a file of %d bytes, %d of them written", file, written)
	}
}

// Without flush.messages=1, a segment file is not padded with zeros.
func TestUnflushedAppendsWriteNoZeros(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	f.append(l, logtest.Batch("a"))
	if file, written := sizes(t, f, 0, l); file != written {
		t.Error(file, written)
	}
}

// A segment file is padded with zeros after its last batch. After a crash, recovery truncates the
// padding without logging a warning.
func TestRecoveryRemovesZerosSilently(t *testing.T) {
	f := newFixture(t)
	disk := f.fs.(*vfstest.Mem)
	f.opts.Config.FlushMessages = 1
	l := f.open()
	f.append(l, logtest.Batch("a"))
	f.append(l, logtest.Batch("b"))
	for what, left := range map[string]*vfstest.Mem{"power failure": disk.Crash(nil), "killed": disk} {
		said := &bytes.Buffer{}
		after := &fixture{t: t, fs: left, clock: f.clock, opts: f.opts}
		after.opts.FS, after.opts.Logger = left, slog.New(slog.NewTextHandler(said, nil))
		after.opts.SameBoot = left == disk
		after.opts.RecoveryPoint = 2
		l := after.open()
		if said.Len() > 0 {
			t.Errorf("%s: %s", what, said)
		}
		if file, written := sizes(t, after, 0, l); file != written {
			t.Errorf("%s: a file of %d bytes, %d of them written", what, file, written)
		}
		f.append(l, logtest.Batch("c"))
		after.expect(l, 0, "0:a", "1:b", "2:c")
	}
}

// Recovery truncates the zero padding at the end of a segment. The power fails right after the
// segment is rolled, which undoes the truncation. The next recovery must not mistake the zeros for
// corruption of flushed data.
func TestZerosThatReappearAreNotDamage(t *testing.T) {
	f := newFixture(t)
	disk := f.fs.(*vfstest.Mem)
	f.opts.Config.FlushMessages = 1
	l := f.open()
	f.append(l, logtest.ProducerBatch(1, 0, 0, "a"))
	f.opts.RecoveryPoint, f.opts.SameBoot = l.RecoveryPoint(), true
	fault := f.faulty()
	made, dead := false, false
	fault.Hook = func(op vfs.Op, name string) error {
		if made && !dead {
			dead = true
			if err := disk.SyncDir(f.opts.Dir); err != nil { // the new name reaches the disk
				return err
			}
		}
		if dead && op.Changes() {
			return logtest.ErrPower
		}
		made = op == vfs.OpCreate && strings.HasSuffix(name, logfile.LogSuffix)
		return nil
	}
	l = f.open()
	if err := l.Roll(); !errors.Is(err, logtest.ErrPower) {
		t.Fatal(err)
	}
	after := &fixture{t: t, clock: f.clock, opts: f.opts}
	after.opts.FS, after.opts.SameBoot = disk.Crash(nil), false
	after.fs = after.opts.FS
	if _, err := after.fs.Stat(logfile.SegmentPath(f.opts.Dir, 1, logfile.LogSuffix)); err != nil {
		t.Fatal("there is no second segment:", err)
	}
	after.expect(after.open(), 0, "0:a")
}

// The disk has room for the records, but not for the zero padding that normally follows them. The
// appends must still succeed.
func TestAppendSucceedsWithoutRoomForZeros(t *testing.T) {
	f := newFixture(t)
	disk := f.fs.(*vfstest.Mem)
	f.opts.Config.FlushMessages = 1
	l := f.open()
	disk.SetLimit(disk.Used() + 300)
	f.append(l, logtest.Batch("a"))
	f.append(l, logtest.Batch("b"))
	f.expect(l, 0, "0:a", "1:b")
	if file, written := sizes(t, f, 0, l); file != written {
		t.Error(file, written)
	}
}
