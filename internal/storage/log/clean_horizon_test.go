package log

import (
	"math"
	"testing"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

func TestHighestDeleteRetentionKeepsTombstones(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.CleanupCompact, f.opts.Config.CleanupDelete, f.opts.Config.DeleteRetentionMs = true, false, math.MaxInt64
	l, m := f.open(), &logtest.KeyedLog{}
	// The first compaction gives the tombstone its delete horizon, and the second one applies it.
	for _, r := range []logtest.Keyed{{Key: "deleted"}, {Key: "kept", Value: "v"}} {
		f.append(l, logtest.KeyedBatch(0, 0, 0, false, record.None, r))
		m.Add(r)
		kit.Must(t, l.Roll())
		l.SetHighWatermark(l.EndOffset())
		kit.Must(t, compactNow(m, l, smallMap))
	}
	got, err := logtest.ReadKeyed(l, true, 1<<20)
	kit.Must(t, err)
	if len(got) != 2 {
		t.Errorf("got the records %v, want the tombstone and the value", got)
	}
}
