package log

import (
	"slices"
	"testing"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logtest"
)

func TestBatchesOfSeveralCodecsGetThatOfTheTopic(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.CompressionType = "uncompressed"
	l := f.open()
	compressed, err := new(record.Recompressor).Recompress(logtest.Batch("b"), record.Snappy, 0)
	if err != nil {
		t.Fatal(err)
	}
	f.append(l, slices.Concat(logtest.Batch("a"), compressed, logtest.Batch("c"), compressed))
	f.expect(l, 0, "0:a", "1:b", "2:c", "3:b")
	if got, want := l.Size(), int64(4*len(logtest.Batch("a"))); got != want {
		t.Errorf("the log has %d bytes, want the %d of four uncompressed batches", got, want)
	}
}
