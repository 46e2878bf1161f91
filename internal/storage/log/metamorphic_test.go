package log

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

// manner is a variant of the test run: a set of log settings, and a schedule of restarts and
// maintenance. All variants must give the same read results, except that compaction removes
// superseded records.
type manner struct {
	name                                string
	segmentBytes, indexBytes, flushEach int
	restart, kill, compact, sweep       int // intervals, counted in operations; 0 means never
}

// play applies the seed's random operations to a new log, using this variant's settings. It returns
// the log's final state, and the last committed value of each key.
func (by manner) play(t *testing.T, seed uint64, operations int) (logtest.FileState, map[string]string) {
	t.Helper()
	f := newFixture(t)
	cfg := f.opts.Config
	cfg.SegmentBytes, cfg.IndexIntervalBytes, cfg.DeleteRetentionMs = by.segmentBytes, by.indexBytes, 0
	cfg.CleanupCompact, cfg.CleanupDelete = by.compact > 0, by.compact == 0
	if by.flushEach > 0 {
		cfg.FlushMessages = int64(by.flushEach)
	}
	l := f.open()
	reopen := func(clean bool) {
		if clean {
			check(t, l.Close())
		}
		o := &f.opts
		o.CleanShutdown, o.SameBoot = clean, true
		o.RecoveryPoint, o.LogStartOffset, o.HighWatermark = l.RecoveryPoint(), l.StartOffset(), l.HighWatermark()
		upTo := l.compactedTo.Load()
		l = f.open()
		l.compactedTo.Store(upTo)
	}
	rnd := rand.New(rand.NewPCG(seed, 11))
	sequence := map[int64]int32{}
	epoch := int32(0)
	m := &logtest.KeyedLog{} // only needed to call compactNow
	for n := range operations {
		f.clock.Ms += 500
		switch k := rnd.IntN(20); {
		case k == 0 && epoch < 6:
			epoch++
		case k < 4:
			_, err := l.AppendMarker(Marker{ProducerID: 1 + rnd.Int64N(3), Commit: rnd.IntN(2) == 0}, epoch)
			check(t, err)
		default:
			id, transactional := rnd.Int64N(4), true
			if id == 0 {
				id, transactional = 9*rnd.Int64N(2), false
			}
			b := record.NewBuilder(record.BuilderOptions{Transactional: transactional})
			if id > 0 {
				b.Reset(record.BuilderOptions{Transactional: transactional, Producer: &record.Producer{ID: id, BaseSequence: sequence[id]}})
			}
			records := 1 + rnd.IntN(3)
			for i := range records {
				b.Append(f.clock.Ms, fmt.Append(nil, "k", rnd.IntN(6)), fmt.Append(nil, "v", n, " ", i))
			}
			sequence[id] += int32(records)
			_, err := l.AppendLeader(b.Build(), epoch, Coordinator)
			check(t, err)
		}
		l.FlushPending()
		if rnd.IntN(3) == 0 {
			l.SetHighWatermark(l.EndOffset())
		}
		every := func(of int) bool { return of > 0 && n%of == of-1 }
		if every(by.compact) {
			check(t, compactNow(m, l, smallMap))
		}
		if every(by.sweep) {
			check(t, l.Maintenance().Sweep().Close(false))
			check(t, l.Maintenance().Sweep().Close(false))
		}
		if every(by.kill) {
			reopen(false)
		}
		if every(by.restart) {
			reopen(true)
		}
	}
	s, err := logtest.StateOf(l)
	check(t, err)
	last := map[string]string{}
	seen, err := logtest.ReadKeyed(l, true, 300)
	check(t, err)
	for _, r := range seen {
		last[r.Key] = fmt.Sprint(r.Value, " at ", r.Offset)
	}
	check(t, l.Close())
	return s, last
}

// enoughOperations returns how many operations of a seed leave a log that is worth comparing. A few
// seeds need more than usual, because at first they abort no transaction, or leave one open that
// hides the later records.
func (by manner) enoughOperations(t *testing.T, seed uint64) int {
	t.Helper()
	for operations := 120; ; operations *= 2 {
		state, last := by.play(t, seed, operations)
		if len(state.Records) >= 60 && state.Aborted != "[]" && len(last) >= 4 {
			return operations
		}
		if operations > 900 {
			t.Fatalf("seed %d says too little: %d batches, %d keys, aborted %s", seed, len(state.Records), len(last), state.Aborted)
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The test applies the same operations, including transactions, to several logs. The logs differ in
// segment size and index interval, and in when they are flushed, restarted, killed and compacted.
//
// At both isolation levels, all logs must return the same records. They must also agree on producer
// state, leader epochs, aborted transactions and timestamp lookups. A compacted log may lack
// records, but must have the same last committed value for every key.
func TestReadsDoNotDependOnSegmentsOrRestarts(t *testing.T) {
	plain := manner{name: "plain", segmentBytes: 1 << 20, indexBytes: 4096}
	manners := []manner{
		{name: "small segments", segmentBytes: 400, indexBytes: 0},
		{name: "flushed before acknowledged", segmentBytes: 1000, indexBytes: 100, flushEach: 1},
		{name: "flushed now and then", segmentBytes: 1000, indexBytes: 100, flushEach: 7},
		{name: "restarted", segmentBytes: 700, indexBytes: 200, restart: 9},
		{name: "restarted after each operation", segmentBytes: 700, indexBytes: 200, restart: 1},
		{name: "killed", segmentBytes: 700, indexBytes: 200, kill: 7},
		{name: "killed and flushed", segmentBytes: 500, indexBytes: 100, kill: 5, flushEach: 1},
		{name: "swept", segmentBytes: 500, indexBytes: 100, sweep: 3, restart: 31},
		{name: "compacted", segmentBytes: 500, indexBytes: 100, compact: 10},
		{name: "compacted and restarted", segmentBytes: 500, indexBytes: 100, compact: 7, restart: 13},
		{name: "compacted and killed", segmentBytes: 500, indexBytes: 100, compact: 11, kill: 6, sweep: 4},
	}
	for seed := range kit.Seeds(kit.Size(2, 6), 733224151160) {
		operations := plain.enoughOperations(t, seed)
		want, wantLast := plain.play(t, seed, operations)
		for _, by := range manners {
			got, last := by.play(t, seed, operations)
			if by.compact > 0 {
				// The remaining records may differ, but the last value of each key must not.
				if got.End != want.End || got.Stable != want.Stable || got.Producers != want.Producers || !maps.Equal(last, wantLast) {
					t.Errorf("seed %d, %s: end %d, stable %d, producers %s\n%v\nplain %d, %d, %s\n%v",
						seed, by.name, got.End, got.Stable, got.Producers, last,
						want.End, want.Stable, want.Producers, wantLast)
				}
				continue
			}
			if text := want.Differs(got); text != "" {
				t.Errorf("seed %d, %s: %s", seed, by.name, text)
			}
		}
	}
}
