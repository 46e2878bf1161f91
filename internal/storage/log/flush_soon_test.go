package log

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

// gated sets flush.messages=1, and makes each fsync of a segment block until the test sends its
// result on gate.
func (f *fixture) gated() (gate chan error) {
	gate = make(chan error)
	f.faulty().Hook = func(op vfs.Op, name string) error {
		if op == vfs.OpSync && strings.HasSuffix(name, logfile.LogSuffix) {
			return <-gate
		}
		return nil
	}
	f.opts.Config.FlushMessages = 1
	return gate
}

// One goroutine appends many batches without waiting for the disk. The batches share the next
// fsync, and become visible to readers only after it.
func TestAppendsDoNotWaitForTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		gate := f.gated()
		l := f.open()
		var told []int64
		l.OnFlushed(func() { told = append(told, l.EndOffset()) })
		put := func() {
			t.Helper()
			info, err := l.AppendLeader(logtest.Batch("x"), 0, Client)
			if err != nil || !info.Pending {
				t.Fatalf("%+v, %v", info, err)
			}
		}
		put()
		synctest.Wait()
		for range 9 {
			put()
		}
		synctest.Wait()
		if l.EndOffset() != 0 || len(told) != 0 {
			t.Fatal("readers see what is not on disk", l.EndOffset(), told)
		}
		gate <- nil
		synctest.Wait()
		if len(told) != 1 || told[0] != 1 {
			t.Fatal(told)
		}
		waited := make(chan bool)
		go func() {
			l.FlushPending()
			close(waited)
		}()
		synctest.Wait()
		select {
		case <-waited:
			t.Fatal("nine appends are not on disk")
		default:
		}
		gate <- nil
		<-waited
		synctest.Wait()
		if len(told) != 2 || told[1] != 10 || l.RecoveryPoint() != 10 {
			t.Fatal(told, l.RecoveryPoint())
		}
		put()
		close(gate)
		if err := l.Close(); err != nil { // Close waits for the pending append
			t.Fatal(err)
		}
		if len(told) != 3 || told[2] != 11 {
			t.Fatal(told)
		}
	})
}

// A truncation first lowers the synced offset, and then fails on the full disk. No flush would ever
// raise that offset again.
func TestAFailedTruncationLeavesNoAppendPending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.opts.Config.FlushMessages = 1
		f.opts.Lowered = func(*Log) error { return syscall.ENOSPC }
		l := f.open()
		l.OnFlushed(func() {})
		kit.MustGet(l.AppendLeader(logtest.Batch("x"), 0, Client))
		synctest.Wait()
		logtest.ExpectError(t, l.TruncateFullyAndStartAt(0), ErrNoSpace)
		hasReturned := false
		go func() {
			l.FlushPending()
			hasReturned = true
		}()
		synctest.Wait()
		if !hasReturned {
			t.Error("FlushPending waits for a record that was flushed")
			l.Fail(syscall.EIO)
		}
	})
}

func TestTruncatedAppendsStopWaitingForTheirFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		gate := f.gated()
		l := f.open()
		l.OnFlushed(func() {})
		for range 5 {
			if _, err := l.AppendLeader(logtest.Batch("x"), 0, Client); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait() // until the first fsync blocks
		// Unblock all fsyncs, because TruncateTo performs one itself.
		go func() { close(gate) }()
		if err := l.TruncateTo(2); err != nil {
			t.Fatal(err)
		}
		l.FlushPending()
		if l.EndOffset() != 2 || l.RecoveryPoint() != 2 {
			t.Fatal(l.EndOffset(), l.RecoveryPoint())
		}
	})
}

// After a failed fsync, pending appends stop waiting, and new appends are refused.
func TestFailedSyncReleasesPendingAppends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		gate := f.gated()
		l := f.open()
		l.OnFlushed(func() { t.Error("told of a flush that failed") })
		if _, err := l.AppendLeader(logtest.Batch("x"), 0, Client); err != nil {
			t.Fatal(err)
		}
		gate <- syscall.EIO
		l.FlushPending()
		if _, err := l.AppendLeader(logtest.Batch("x"), 0, Client); !errors.Is(err, ErrDirOffline) {
			t.Fatal(err)
		}
		if l.EndOffset() != 0 {
			t.Fatal(l.EndOffset())
		}
	})
}

// A periodic flush may cover pending appends before their own flush begins.
func TestCallbackComesIfAnotherCallerHasFlushed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.opts.Config.FlushMessages = 1
		l := f.open()
		var told int64
		goOn := make(chan struct{})
		l.OnFlushed(func() {
			told = l.EndOffset()
			<-goOn
		})
		for range 2 {
			if _, err := l.AppendLeader(logtest.Batch("x"), 0, Client); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		if err := l.Flush(2); err != nil {
			t.Fatal(err)
		}
		close(goOn)
		synctest.Wait()
		if told != 2 {
			t.Errorf("the callback has seen %d of 2 records", told)
		}
	})
}

// With flush.messages=3, the append that reaches three unflushed records does not wait for the
// disk, but stays hidden. No acknowledgement can therefore pass the flush.
func TestAppendThatReachesFlushMessagesIsHiddenUntilItsFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		gate := f.gated()
		f.opts.Config.FlushMessages = 3
		l := f.open()
		l.OnFlushed(func() {})
		put := func(wantPending bool, wantEnd int64) {
			t.Helper()
			info := f.append(l, logtest.Batch("x"))
			synctest.Wait()
			if info.Pending != wantPending || l.EndOffset() != wantEnd {
				t.Errorf("offset %d: pending %v with the end %d, want %v and %d",
					info.LastOffset, info.Pending, l.EndOffset(), wantPending, wantEnd)
			}
		}
		put(false, 1)
		put(false, 2)
		put(true, 2)
		put(true, 2)
		close(gate)
		l.FlushPending()
		put(false, 5)
		if l.RecoveryPoint() != 4 {
			t.Errorf("the recovery point is %d, want 4", l.RecoveryPoint())
		}
	})
}

func TestPendingFlushWaitsForAFreeThread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.opts.Config.FlushMessages = 1
		threads := make(chan struct{}, 1)
		f.opts.FlushThreads = threads
		l := f.open()
		l.OnFlushed(func() {})
		threads <- struct{}{} // Another log is being flushed.
		f.append(l, logtest.Batch("x"))
		synctest.Wait()
		if l.EndOffset() != 0 {
			t.Fatal("the log was flushed without a free thread")
		}
		<-threads
		synctest.Wait()
		if l.EndOffset() != 1 || len(threads) > 0 {
			t.Errorf("the log ends at %d with %d threads in use, want 1 with none", l.EndOffset(), len(threads))
		}
	})
}

// Records that wait for their flush are in the file, but readers cannot see them yet. An index that
// is rebuilt meanwhile must have them, or retention would take the segment for older than it is.
func TestRebuiltIndexHasTheRecordsThatWaitForTheirFlush(t *testing.T) {
	for _, segments := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			gate := f.gated()
			f.opts.Config.SegmentBytes = len(logtest.Batch("x")) // Each batch gets its own segment.
			l := f.open()
			l.OnFlushed(func() {})
			first := l.active()
			for range segments {
				if _, err := l.AppendLeader(logtest.Batch("x"), 0, Client); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
			}
			logtest.ExpectError(t, l.rebuildIndexes(first), errReadAgain)
			close(gate)
			l.FlushPending()
			if offset, _, _, err := l.OffsetForTimestamp(logtest.EpochMs); offset != 0 || err != nil {
				t.Errorf("with %d segments, a search by time gives offset %d, %v, want 0", segments, offset, err)
			}
		})
	}
}
