package log

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

func scrubAll(l *Log) error {
	return l.scrubSegments(*l.segments.Load(), func(int) error { return nil })
}

// A reader must not report damage when the log is truncated concurrently. The test truncates the
// log just before each of the reader's unlocked file reads in turn. In some runs it also appends
// new batches.
func TestNoReaderTakesATruncationForDamage(t *testing.T) {
	readers := map[string]func(*Log) error{
		"scrub": scrubAll,
		"read": func(l *Log) error {
			slice, err := l.Read(1, 15, 1<<20, true)
			slice.Close()
			return err
		},
		"read committed": func(l *Log) error {
			slice, _, err := l.ReadCommitted(0, 17, 1, true)
			slice.Close()
			return err
		},
		"search by time": func(l *Log) error {
			_, _, _, err := l.OffsetForTimestamp(logtest.EpochMs)
			return err
		},
	}
	for name, read := range readers {
		for _, refill := range []int{0, 30} {
			t.Run(fmt.Sprintf("%s, %d new batches", name, refill), func(t *testing.T) {
				access := 1
				for truncateDuringRead(t, read, access, refill) {
					access++
				}
				if access == 1 {
					t.Fatal("the reader has never met a truncation")
				}
			})
		}
	}
}

// truncateDuringRead calls read(log), and truncates and refills the log just before the call's nth
// file read, where n is the access argument. It returns false if the call makes fewer reads.
func truncateDuringRead(t *testing.T, read func(*Log) error, access, refill int) bool {
	x := newTxnLog(t)
	for range 16 {
		x.write(1, 10_000)
	}
	x.end(1, false)
	x.restart(true, logfile.TxnChecksumFile)
	s := x.l.active()
	x.opts.FS.(*vfs.Fault).Hook = func(op vfs.Op, name string) error {
		if op != vfs.OpRead || !strings.HasSuffix(name, logfile.LogSuffix) || access == 0 || !s.mu.TryLock() {
			return nil
		}
		s.mu.Unlock()
		access--
		if access == 0 {
			x.check(x.l.TruncateTo(2))
			for range refill {
				x.write(1, 7_001)
			}
		}
		return nil
	}
	if err := read(x.l); err != nil || len(x.l.Damages()) > 0 {
		t.Fatalf("got the error %v and the damage %v in an intact log", err, x.l.Damages())
	}
	return access == 0
}

// The background check for corruption reads a segment's size during a truncation, and reads the
// data afterwards. The segment is then shorter than expected. The check must retry instead of
// reporting damage.
func TestSizeFromInsideATruncationProvesNoDamage(t *testing.T) {
	x := newTxnLog(t)
	x.write(1, 1)
	x.write(1, 1)
	x.check(x.l.Roll())
	x.write(1, 1)
	s := (*x.l.segments.Load())[0]
	var seen revision
	var size int64
	x.opts.FS.(*vfs.Fault).Hook = func(op vfs.Op, _ string) error {
		if op == vfs.OpSyncDir && size == 0 {
			seen, size = x.l.revision(), s.size.Load()
		}
		return nil
	}
	x.check(x.l.TruncateTo(1))
	f, err := s.acquire()
	x.check(err)
	defer f.release()
	logtest.ExpectError(t, x.l.findDamage(s, f, seen, size, 0, 0), errReadAgain)
	if size <= s.size.Load() || len(x.l.Damages()) > 0 {
		t.Errorf("with the old size %d the damage is %v, want none", size, x.l.Damages())
	}
}

func TestScrubDoesNotBelieveBytesFromBeforeARepair(t *testing.T) {
	whole := damagedLog(t, 10, func(vfs.FS, string) {})
	l := damagedLog(t, 10, func(fsys vfs.FS, dir string) {
		logtest.Flip(t, fsys, logfile.SegmentPath(dir, 0, logfile.LogSuffix), 300, 3)
	})
	if _, found := readAll(t, l, 100); len(found) != 1 {
		t.Fatalf("the damage is %v, want one range", found)
	}
	err := l.scrubSegments(*l.segments.Load(), func(int) error {
		repairFrom(t, l, whole)
		return nil
	})
	if repairs := l.damage.repairs.Load(); err != nil || len(l.Damages()) > 0 || repairs != 1 {
		t.Errorf("got the error %v and the damage %v after %d repairs, want neither after one", err, l.Damages(), repairs)
	}
}

func TestVerificationKeepsDamageOnlyWhileItIsThere(t *testing.T) {
	const path = "/d/t-0/00000000000000000000.log"
	for at := int64(150); at < 300; at++ { // every byte of a batch
		l := damagedLog(t, 30, func(fsys vfs.FS, _ string) { logtest.Flip(t, fsys, path, at, 7) })
		readAll(t, l, 1000)
		l.VerifyDamage()
		if len(l.Damages()) != 1 {
			t.Fatalf("with a flipped bit at %d the damage is %v, want one range", at, l.Damages())
		}
		logtest.Flip(t, l.fs, path, at, 7)
		l.VerifyDamage()
		if got, damages := readAll(t, l, 1000); len(got) != 30 {
			t.Fatalf("byte %d is right again, but %d of 30 batches are served: %v", at, len(got), damages)
		}
	}
}

func TestRecordsAfterATruncationInsideDamageAreServed(t *testing.T) {
	x := newTxnLog(t)
	size := int64(len(logtest.Batch("old")))
	for i := range int64(3) {
		x.append(x.l, logtest.Batch("old"))
		logtest.Flip(t, x.fs, x.l.active().path(logfile.LogSuffix), (i+1)*size-2, 0)
	}
	x.check(scrubAll(x.l))
	x.check(x.l.TruncateTo(1))
	x.append(x.l, logtest.Batch("new"))
	x.expect(x.l, 1, "1:new")
}
