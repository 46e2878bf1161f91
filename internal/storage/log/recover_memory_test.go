package log

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

// The test recovers a segment of large batches, the last of which is torn, within a few megabytes
// of memory.
func TestRecoveryOfLargeBatchesNeedsLittleMemory(t *testing.T) {
	o := Options{Dir: filepath.Join(t.TempDir(), "t-0"), Topic: "t", Config: DefaultConfig()}
	o.Config.MaxMessageBytes = 1 << 30
	l, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	b := logtest.Batch(strings.Repeat("v", 24<<20))
	for range 3 {
		if _, err := l.AppendLeader(b, 0, Coordinator); err != nil {
			t.Fatal(err)
		}
	}
	size := l.Size()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(logfile.SegmentPath(o.Dir, 0, logfile.LogSuffix), size-100); err != nil {
		t.Fatal(err)
	}

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	l, err = Open(o)
	runtime.ReadMemStats(&after)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if end := l.EndOffset(); end != 2 {
		t.Errorf("the log ends at offset %d, not 2", end)
	}
	if n := after.TotalAlloc - before.TotalAlloc; n > 4<<20 {
		t.Errorf("%d bytes allocated to recover a segment of %d", n, size)
	}
}
