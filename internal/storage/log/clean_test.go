package log

import (
	"fmt"
	"testing"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logtest"
)

// A slice stays readable after compaction has replaced its segment.
func TestReadersKeepTheirSegment(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.CleanupCompact = true
	l := f.open()
	for i := range 4 {
		f.append(l, logtest.KeyedBatch(0, 0, 0, false, record.None, logtest.Keyed{Key: "k", Value: fmt.Sprint(i)}))
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
	}
	l.SetHighWatermark(4)
	// A read that starts before the compaction must still get the data of the old segments.
	slice, err := l.Read(0, 4, 1<<20, true)
	if err != nil {
		t.Fatal(err)
	}
	before, err := slice.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	if err := compactNow(new(logtest.KeyedLog), l, smallMap); err != nil {
		t.Fatal(err)
	}
	after, err := slice.Bytes()
	if err != nil || string(after) != string(before) {
		t.Fatal("the slice changed", err)
	}
	slice.Close()
	if l.Segments() != 2 {
		t.Fatal(l.Segments())
	}
}
