package log

import (
	"testing"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

// The log start offset is in the middle of a batch of an open transaction, and a power failure has
// lost the producer snapshot after that batch. Recovery must still find the open transaction, so
// the last stable offset must not pass the rest of the batch.
func TestTransactionStaysOpenAcrossTheLogStart(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	b := logtest.KeyedBatch(1, 0, 0, true, record.None, logtest.Keyed{Key: "a", Value: "1"}, logtest.Keyed{Key: "b", Value: "2"})
	if _, err := l.AppendLeader(b, 0, Coordinator); err != nil {
		t.Fatal(err)
	}
	l.SetHighWatermark(2)
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	if _, err := l.DeleteRecordsBefore(1); err != nil {
		t.Fatal(err)
	}
	if err := l.Flush(2); err != nil {
		t.Fatal(err)
	}
	if err := f.fs.Remove(logfile.SegmentPath(l.dir, 2, logfile.SnapshotSuffix)); err != nil {
		t.Fatal(err)
	}
	f.opts.RecoveryPoint, f.opts.LogStartOffset, f.opts.HighWatermark = 2, 1, 2
	l = f.open()
	if l.StartOffset() != 1 || l.EndOffset() != 2 || l.LastStableOffset() > 1 {
		t.Errorf("log from %d to %d, last stable offset %d", l.StartOffset(), l.EndOffset(), l.LastStableOffset())
	}
}
