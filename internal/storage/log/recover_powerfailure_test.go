package log

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

// compactedCopy returns a follower's replica of a compacted log. It has several segments, with
// records at offsets 0, 10, 20 and so on.
func compactedCopy(f *fixture) *Log {
	f.opts.Config.SegmentBytes = 300
	l := f.open()
	for i := range 30 {
		b := logtest.Batch(fmt.Sprint(i))
		b.SetBaseOffset(int64(10 * i))
		b.SetLeaderEpoch(0)
		if _, err := l.AppendFollower(b); err != nil {
			f.t.Fatal(err)
		}
	}
	return l
}

// The power fails after a compacted log is flushed, but before its recovery point is checkpointed.
// Recovery must not mistake the offset gaps for lost records, and must keep all flushed records.
func TestGapsStayAfterAPowerFailure(t *testing.T) {
	f := newFixture(t)
	l := compactedCopy(f)
	want, err := logtest.Values(l, 0)
	if err != nil || l.Segments() < 5 {
		t.Fatal(l.Segments(), err)
	}
	if err := l.Flush(l.EndOffset()); err != nil {
		t.Fatal(err)
	}
	f.opts.FS = f.fs.(*vfstest.Mem).Crash(nil)
	f.expect(f.open(), 0, want...)
}

// If a power failure has lost the end of a segment, the later segments are removed, even in a
// compacted log.
func TestSegmentsAfterALostTailAreRemoved(t *testing.T) {
	f := newFixture(t)
	l := compactedCopy(f)
	first, second := (*l.segments.Load())[0], (*l.segments.Load())[1]
	kept, err := logtest.ValuesTo(l, 0, second.base)
	if err != nil {
		t.Fatal(err)
	}
	size := int64(len(logtest.Batch("0")))
	// Cut off the first segment's last record, as if it had never reached the disk.
	if err := logio.CutFile(f.fs, first.path(logfile.LogSuffix), first.size.Load()-size); err != nil {
		t.Fatal(err)
	}
	f.expect(f.open(), 0, kept[:len(kept)-1]...)
}

// An unflushed batch straddles a page boundary. After a power failure only the second page is on
// disk, so the batch starts with zeros. Recovery must treat that as a torn write.
func TestBatchThatLostItsFirstBytesIsATornWrite(t *testing.T) {
	for lost := int64(1); lost < 20; lost++ {
		f := newFixture(t)
		l := f.open()
		for range 300 {
			f.append(l, logtest.Batch("x"))
		}
		pad := 0
		for (l.Size()+int64(len(logtest.Batch(strings.Repeat("p", pad))))+lost)%4096 != 0 {
			pad++
		}
		f.append(l, logtest.Batch(strings.Repeat("p", pad)))
		end, at := l.EndOffset(), l.Size()
		if err := l.Flush(end); err != nil {
			t.Fatal(err)
		}
		f.append(l, logtest.Batch("torn"))
		f.append(l, logtest.Batch("behind it"))
		path := (*l.segments.Load())[0].path(logfile.LogSuffix)
		if err := logio.UpdateFile(f.fs, path, func(file vfs.File) error {
			_, err := file.WriteAt(make([]byte, lost), at)
			return err
		}); err != nil {
			t.Fatal(err)
		}
		f.opts.RecoveryPoint = end
		// If the zeroed bytes were zero anyway, both unflushed batches survive.
		if got := f.open().EndOffset(); got != end && (got != end+2 || lost > 10) {
			t.Errorf("%d bytes lost: the log ends at %d, flushed was %d", lost, got, end)
		}
	}
}
