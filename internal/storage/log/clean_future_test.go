package log

import (
	"slices"
	"testing"
	"time"

	"gregor/internal/protocol/record"
)

// A copy in another directory has a key's value. Then the key is deleted. Whatever compaction does to the log meanwhile, the key must
// be gone after the move.
func TestDeletedKeyStaysDeletedAfterAMove(t *testing.T) {
	for name, compact := range map[string]func(d *Dirs, l *Log, week func()){
		"the move takes weeks": func(_ *Dirs, _ *Log, week func()) {
			week()
			week()
		},
		"a compaction had begun before": func(d *Dirs, l *Log, _ func()) {
			dirt, err := l.dirtiness(l.Config(), l.now())
			if err != nil {
				t.Error(err)
			}
			d.cleaner.clean(l, dirt, d.cleanerConfig())
		},
	} {
		t.Run(name, func(t *testing.T) {
			f, clock := newSteppedFixture(t), &testClock{ms: testEpochMs}
			f.o.Clock = clock.now
			d := f.open()
			defer f.close(d)
			cfg := DefaultConfig()
			cfg.SegmentBytes = 100 // one batch
			cfg.CleanupCompact = true
			cfg.CleanupDelete = false
			cfg.MinCleanableRatio = 0
			f.create(d, "t", 0).SetConfig(cfg)
			write := func(key, value string) {
				l := d.Get("t", 0)
				_, err := l.AppendLeader(keyedBatch(0, 0, 0, false, record.None, keyed{key: key, value: value}), 0, Coordinator)
				f.must(err)
				l.SetHighWatermark(l.EndOffset())
			}
			week := func() {
				write("other", "x")
				clock.ms += (7 * 24 * time.Hour).Milliseconds()
				d.Step()
			}
			l := d.Get("t", 0)
			future, err := d.CreateFuture("t", 0, d.Dirs()[1].ID)
			f.must(err)
			future.SetConfig(cfg.ForFuture())
			write("k", "v")
			f.must(copyAll(l, future))
			write("k", "")
			write("other", "x")
			compact(d, l, week)
			f.must(copyAll(l, future))
			moved, err := d.Promote("t", 0)
			f.must(err)
			for range 3 {
				week()
			}
			left, err := readKeyed(moved, false, 1000)
			f.must(err)
			if slices.ContainsFunc(left, func(r keyed) bool { return r.key == "k" }) {
				t.Errorf("the deleted key is still there: %+v", left)
			}
		})
	}
}
