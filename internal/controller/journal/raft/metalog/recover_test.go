package metalog

import (
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// Opening a large log whose last batch is torn takes only a few megabytes of memory.
func TestRecoveryOfALargeLogNeedsLittleMemory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), TopicDir)
	open := func() *Log {
		l, err := Open(vfs.OS{}, dir, 1<<30, VoterSet{}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	l := open()
	const batches = 10
	for i := range int64(batches) {
		b, err := journal.Encode(1, i, 1, [][]byte{make([]byte, journal.MaxBatchBytes-1000)})
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Append([]record.Batch{b}); err != nil {
			t.Fatal(err)
		}
		l.Release(l.LastIndex())
	}
	size := l.active().size
	l.Close()
	if err := os.Truncate(logfile.SegmentPath(dir, 0, ".log"), size-100); err != nil {
		t.Fatal(err)
	}

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	l = open()
	runtime.ReadMemStats(&after)
	defer l.Close()
	if end := l.EndOffset(); end != batches-1 {
		t.Errorf("the log ends at offset %d, not %d", end, batches-1)
	}
	if n := after.TotalAlloc - before.TotalAlloc; n > 4<<20 {
		t.Errorf("%d bytes allocated to recover a log of %d", n, size)
	}
}
