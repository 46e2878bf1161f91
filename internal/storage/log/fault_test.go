package log

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

// faulty wraps the fixture's file system in a vfs.Fault. The caller sets its Hook to inject errors.
func (f *fixture) faulty() *vfs.Fault {
	fault := &vfs.Fault{FS: f.fs, Hook: func(vfs.Op, string) error { return nil }}
	f.fs, f.opts.FS = fault, fault
	return fault
}

// While the disk is full, the log rejects appends, but reads, DeleteRecords and retention still
// work. Appends succeed again once there is free space.
func TestFullDiskRefusesOnlyAppends(t *testing.T) {
	f := newFixture(t)
	disk := f.fs.(*vfstest.Mem)
	f.opts.Config.RetentionMs = -1
	f.opts.Config.SegmentBytes = 5 * len(logtest.Batch("0"))
	l := f.open()
	for i := range 10 {
		f.append(l, logtest.ProducerBatch(3, 0, int32(i), fmt.Sprint(i)))
	}
	disk.SetLimit(disk.Used() + 30) // half a batch
	for range 3 {
		_, err := l.AppendLeader(logtest.ProducerBatch(3, 0, 10, "x"), 0, Client)
		logtest.ExpectError(t, err, ErrNoSpace)
	}
	if l.Err() != nil || l.EndOffset() != 10 {
		t.Fatal(l.Err(), l.EndOffset())
	}
	f.expect(l, 8, "8:8", "9:9")
	l.SetHighWatermark(10)
	if _, err := l.DeleteRecordsBefore(7); err != nil {
		t.Fatal(err)
	}
	if n, err := l.DeleteOldSegments(context.Background()); err != nil || n != 1 {
		t.Fatal(n, err)
	}
	for i := range 3 { // the deleted segment has freed enough space
		f.append(l, logtest.ProducerBatch(3, 0, int32(10+i), "x"))
	}
	f.expect(l, 9, "9:9", "10:x", "11:x", "12:x")
	l = f.open()
	f.expect(l, 9, "9:9", "10:x", "11:x", "12:x")
}

// An I/O error in a write or an fsync takes the log offline.
func TestIOErrorTakesTheLogOffline(t *testing.T) {
	for _, op := range []vfs.Op{vfs.OpWrite, vfs.OpSync, vfs.OpSyncDir} {
		t.Run(string(op), func(t *testing.T) {
			f := newFixture(t)
			fault := f.faulty()
			var told error
			f.opts.Failed = func(_ *Log, err error) { told = err }
			l := f.open()
			f.append(l, logtest.Batch("a"))
			fault.Hook = func(o vfs.Op, name string) error {
				if o == op && !strings.HasSuffix(name, vfs.TmpSuffix) {
					return syscall.EIO
				}
				return nil
			}
			_, err := l.AppendLeader(logtest.Batch("b"), 0, Client)
			if err == nil {
				err = l.Roll()
			}
			if err == nil {
				err = l.Flush(2)
			}
			logtest.ExpectError(t, err, ErrDirOffline)
			logtest.ExpectError(t, err, syscall.EIO)
			if !errors.Is(told, syscall.EIO) {
				t.Fatal(told)
			}
			fault.Hook = func(vfs.Op, string) error { return nil }
			_, err = l.AppendLeader(logtest.Batch("c"), 0, Client)
			logtest.ExpectError(t, err, ErrDirOffline)
			logtest.ExpectError(t, l.Flush(1), ErrDirOffline)
			logtest.ExpectError(t, l.Close(), ErrDirOffline)
		})
	}
}

// Appends that arrive during an fsync must share the next fsync, instead of making one each.
func TestConcurrentAppendsShareOneSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		fault := f.faulty()
		f.opts.Config.FlushMessages = 1
		l := f.open()
		syncs, gate := 0, make(chan struct{})
		fault.Hook = func(op vfs.Op, name string) error {
			if op == vfs.OpSync && strings.HasSuffix(name, logfile.LogSuffix) {
				syncs++
				<-gate
			}
			return nil
		}
		acked := make(chan int64, 20)
		put := func() {
			info, err := l.AppendLeader(logtest.Batch("x"), 0, Client)
			if err != nil {
				t.Error(err)
			}
			acked <- info.LastOffset
		}
		go put()
		synctest.Wait() // the first append is now blocked in its fsync
		for range 19 {
			go put()
		}
		synctest.Wait() // the other 19 appends now wait for the next fsync
		if l.EndOffset() != 0 || len(acked) != 0 || syncs != 1 {
			t.Fatal(l.EndOffset(), len(acked), syncs)
		}
		if s, err := l.Read(0, 20, 1000, true); err != nil || s.Len() != 0 {
			t.Fatal("a reader sees what is not on disk", s.Len(), err)
		}
		gate <- struct{}{}
		synctest.Wait()
		if l.EndOffset() != 1 || len(acked) != 1 || syncs != 2 {
			t.Fatal(l.EndOffset(), len(acked), syncs)
		}
		gate <- struct{}{}
		synctest.Wait()
		if l.EndOffset() != 20 || len(acked) != 20 || syncs != 2 || l.RecoveryPoint() != 20 {
			t.Fatal(l.EndOffset(), len(acked), syncs, l.RecoveryPoint())
		}
	})
}

// With flush.messages=1, a power failure after an acknowledged append must lose no record, even if
// the append has rolled the segment.
func TestFlushedAppendsSurviveAPowerFailure(t *testing.T) {
	f := newFixture(t)
	disk := f.fs.(*vfstest.Mem)
	f.opts.Config.FlushMessages = 1
	f.opts.Config.SegmentBytes = 3 * len(logtest.Batch("0"))
	l := f.open()
	var want []string
	for i := range 8 {
		f.append(l, logtest.Batch(fmt.Sprint(i)))
		want = append(want, fmt.Sprintf("%d:%d", i, i))
		f.expect(l, 0, want...)
		after := &fixture{t: t, clock: f.clock, opts: f.opts}
		after.opts.FS = disk.Crash(nil)
		after.opts.RecoveryPoint = l.RecoveryPoint()
		after.expect(after.open(), 0, want...)
	}
}

// The log is truncated while an fsync is in progress. When the fsync returns, the log must not
// treat the truncated offsets as flushed.
func TestFlushDoesNotPublishTruncatedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		fault := f.faulty()
		l := f.open()
		for range 5 {
			f.append(l, logtest.Batch("x"))
		}
		gate, first := make(chan struct{}), true
		fault.Hook = func(op vfs.Op, name string) error {
			if op == vfs.OpSync && strings.HasSuffix(name, logfile.LogSuffix) && first {
				first = false
				<-gate
			}
			return nil
		}
		done := make(chan error)
		go func() { done <- l.Flush(5) }()
		synctest.Wait()
		if err := l.TruncateTo(2); err != nil {
			t.Fatal(err)
		}
		close(gate)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if l.RecoveryPoint() != 2 || l.EndOffset() != 2 {
			t.Fatal(l.RecoveryPoint(), l.EndOffset())
		}
	})
}

// A failed fsync takes the log offline, even if the error is only ENOSPC. A retry would be unsafe:
// the kernel may have dropped the unwritten pages, and a second fsync would then succeed without
// them.
func TestFailedSyncIsNeverRetriable(t *testing.T) {
	f := newFixture(t)
	fault := f.faulty()
	var told error
	f.opts.Failed = func(_ *Log, err error) { told = err }
	l := f.open()
	f.append(l, logtest.Batch("a"))
	fault.Hook = func(op vfs.Op, name string) error {
		if op == vfs.OpSync && strings.HasSuffix(name, logfile.LogSuffix) {
			return syscall.ENOSPC
		}
		return nil
	}
	logtest.ExpectError(t, l.Flush(1), ErrDirOffline)
	fault.Hook = func(vfs.Op, string) error { return nil }
	logtest.ExpectError(t, l.Flush(1), ErrDirOffline)
	if !logio.IsDiskFailure(told) {
		t.Errorf("its directory stays in use after %v", told)
	}
}
