package log

import (
	"testing"

	"gregor/internal/protocol/record"
)

// Records that were produced in message format 0 have no timestamp.
func TestCompactionLagProtectsRecordsWithoutTimestamps(t *testing.T) {
	f := newFixture(t)
	c := f.opts.Config
	c.SegmentBytes = 100
	c.MinCompactionLagMs = 1000
	l := f.open()
	defer l.Close()
	for range 3 {
		b := record.NewBuilder(record.BuilderOptions{})
		b.Append(record.NoTimestamp, []byte("key"), []byte("value"))
		f.append(l, b.Build())
	}
	l.SetHighWatermark(3)
	for _, want := range []int64{0, 2} {
		if d, err := l.dirtiness(c, l.now()); err != nil || d.To != want {
			t.Errorf("compaction may go up to offset %d (%v), want %d", d.To, err, want)
		}
		f.clock.Ms += c.MinCompactionLagMs
	}
}
