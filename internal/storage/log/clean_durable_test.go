package log

import (
	"bytes"
	"errors"
	"runtime"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

// openCompacted opens a log whose policy is compaction.
func openCompacted(t *testing.T) (*fixture, *Log) {
	f := newFixture(t)
	f.opts.Config.CleanupCompact, f.opts.Config.CleanupDelete = true, false
	l := f.open()
	t.Cleanup(func() { l.Close() })
	return f, l
}

// sealAndCommit makes all records of a log cleanable.
func sealAndCommit(t *testing.T, l *Log) {
	t.Helper()
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	l.SetHighWatermark(l.EndOffset())
}

// Once a compaction has finished, the new segment's files must survive a power failure. That
// includes the index of aborted transactions.
func TestCompactedSegmentSurvivesPowerFailure(t *testing.T) {
	f, l := openCompacted(t)
	f.append(l, logtest.KeyedBatch(1, 0, 0, true, record.None, logtest.Keyed{Key: "a", Value: "aborted"}))
	if _, err := l.AppendMarker(Marker{ProducerID: 1}, 0); err != nil {
		t.Fatal(err)
	}
	f.append(l, logtest.Batch("old", "new"))
	sealAndCommit(t, l)
	if err := compactNow(new(logtest.KeyedLog), l, smallMap); err != nil {
		t.Fatal(err)
	}
	if got, err := logtest.Values(l, 2); err != nil || len(got) != 1 {
		t.Fatalf("after the compaction the log has %v with error %v, want only the new value", got, err)
	}
	after := f.fs.(*vfstest.Mem).Crash(nil)
	for _, suffix := range []string{logfile.LogSuffix, logfile.TimeIndexSuffix, logfile.TxnIndexSuffix} {
		path := logfile.SegmentPath(l.Dir(), 0, suffix)
		want, err := logio.ReadFile(f.fs, path)
		if err != nil || len(want) == 0 {
			t.Fatalf("%s has %d bytes and error %v before the power fails, want content", path, len(want), err)
		}
		if got, err := logio.ReadFile(after, path); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is %x with error %v, want %x", path, got, err, want)
		}
	}
}

// Compaction refuses a batch in which only a value is damaged. Otherwise it would write that value
// with a valid checksum.
func TestCompactionRefusesDamagedValue(t *testing.T) {
	f, l := openCompacted(t)
	f.append(l, logtest.Batch("old", "new"))
	sealAndCommit(t, l)
	path := logfile.SegmentPath(l.Dir(), 0, logfile.LogSuffix)
	content, err := logio.ReadFile(f.fs, path)
	if err != nil {
		t.Fatal(err)
	}
	logtest.Flip(t, f.fs, path, int64(bytes.LastIndex(content, []byte("new"))), 0)
	if err := compactNow(new(logtest.KeyedLog), l, smallMap); !errors.Is(err, ErrCorrupt) {
		got, _ := logtest.Values(l, 0)
		t.Errorf("the compaction ends with error %v and leaves %v, want %v", err, got, ErrCorrupt)
	}
}

func TestOffsetMapHasOneEntryForARepeatedKey(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	for range 3 {
		f.append(l, logtest.Batch("a", "b"))
		check(t, l.Roll())
	}
	c := &cleaning{l: l, ctx: t.Context(), o: smallMap, cfg: l.Config(), now: l.now()}
	keys, err := c.keys(0, l.EndOffset())
	check(t, err)
	if keys.Len() != 1 {
		t.Errorf("the map has %d keys, want 1", keys.Len())
	}
}

// Many small compactions wait for their syncs at once. Their batches may be large once they are
// decompressed.
func TestCompactionKeepsNoDecompressedBatchDuringItsSyncs(t *testing.T) {
	const valueBytes = 16 << 20
	liveBytes := func() int64 {
		runtime.GC()
		runtime.GC() // The second collection empties the pools.
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	f := newFixture(t)
	f.opts.Config.CleanupCompact, f.opts.Config.CleanupDelete = true, false
	var atSync int64
	f.faulty().Hook = func(op vfs.Op, name string) error {
		if op == vfs.OpSync && strings.HasSuffix(name, logfile.LogSuffix+logfile.CleanedSuffix) {
			atSync = liveBytes()
		}
		return nil
	}
	l := f.open()
	defer l.Close()
	old, large := logtest.Keyed{Key: "a", Value: "old"}, logtest.Keyed{Key: "a", Value: strings.Repeat("x", valueBytes)}
	f.append(l, logtest.KeyedBatch(0, 0, 0, false, record.Gzip, old, large))
	sealAndCommit(t, l)
	before := liveBytes()
	check(t, compactNow(new(logtest.KeyedLog), l, smallMap))
	if atSync == 0 || atSync-before > valueBytes/2 {
		t.Errorf("the heap has %d bytes before the compaction and %d during its sync, want about the same", before, atSync)
	}
}
