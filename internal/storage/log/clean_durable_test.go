package log

import (
	"bytes"
	"errors"
	"testing"

	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/record"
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

// When a compaction has ended, each file of the new segment is on disk, also the index of aborted transactions.
func TestCompactedSegmentSurvivesPowerFailure(t *testing.T) {
	f, l := openCompacted(t)
	f.append(l, keyedBatch(1, 0, 0, true, record.None, keyed{key: "a", value: "aborted"}))
	if _, err := l.AppendMarker(Marker{ProducerID: 1}, 0); err != nil {
		t.Fatal(err)
	}
	f.append(l, batch("old", "new"))
	sealAndCommit(t, l)
	if err := new(keyedLog).compactNow(l, smallMap); err != nil {
		t.Fatal(err)
	}
	if got, err := values(l, 2); err != nil || len(got) != 1 {
		t.Fatalf("after the compaction the log has %v with error %v, want only the new value", got, err)
	}
	after := f.fs.(*vfstest.Mem).Crash(nil)
	for _, suffix := range []string{logSuffix, timeIndexSuffix, txnIndexSuffix} {
		path := segmentPath(l.Dir(), 0, suffix)
		want, err := readFile(f.fs, path)
		if err != nil || len(want) == 0 {
			t.Fatalf("%s has %d bytes and error %v before the power fails, want content", path, len(want), err)
		}
		if got, err := readFile(after, path); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is %x with error %v, want %x", path, got, err, want)
		}
	}
}

// Compaction refuses a batch in which only a value is damaged. Otherwise it would write that value with a valid checksum.
func TestCompactionRefusesDamagedValue(t *testing.T) {
	f, l := openCompacted(t)
	f.append(l, batch("old", "new"))
	sealAndCommit(t, l)
	path := segmentPath(l.Dir(), 0, logSuffix)
	content, err := readFile(f.fs, path)
	if err != nil {
		t.Fatal(err)
	}
	flip(t, f.fs, path, int64(bytes.LastIndex(content, []byte("new"))), 0)
	if err := new(keyedLog).compactNow(l, smallMap); !errors.Is(err, ErrCorrupt) {
		got, _ := values(l, 0)
		t.Errorf("the compaction ends with error %v and leaves %v, want %v", err, got, ErrCorrupt)
	}
}
