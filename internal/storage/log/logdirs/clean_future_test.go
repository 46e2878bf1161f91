package logdirs

import (
	"slices"
	"testing"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logtest"
)

// A replica is moving to another log directory, and the future log already has a key's value. Then
// a tombstone deletes the key. The key must be gone after the move, even if the current log is
// compacted in the meantime.
func TestDeletedKeyStaysDeletedAfterAMove(t *testing.T) {
	for name, compact := range map[string]func(d *Dirs, l *log.Log, week func()){
		"the move takes weeks": func(_ *Dirs, _ *log.Log, week func()) {
			week()
			week()
		},
		"a compaction had begun before": func(d *Dirs, l *log.Log, _ func()) {
			dirt, err := l.Maintenance().Dirtiness(d.o.Clock(), nil)
			if err != nil {
				t.Error(err)
			}
			d.cleaner.clean(compaction{placed: d.logs[l.Name()], dirt: dirt}, d.cleanerConfig())
		},
	} {
		t.Run(name, func(t *testing.T) {
			f, clock := newSteppedFixture(t), &logtest.Clock{Ms: logtest.EpochMs}
			f.o.Clock = clock.Now
			d := f.open()
			defer f.close(d)
			cfg := log.DefaultConfig()
			cfg.SegmentBytes = 100 // one batch
			cfg.CleanupCompact = true
			cfg.CleanupDelete = false
			cfg.MinCleanableRatio = 0
			f.create(d, "t", 0).SetConfig(cfg)
			write := func(key, value string) {
				l := d.Get("t", 0)
				_, err := appendLeader(l,
					logtest.KeyedBatch(0, 0, 0, false, record.None, logtest.Keyed{Key: key, Value: value}), 0, log.Coordinator)
				f.must(err)
				l.SetHighWatermark(l.EndOffset())
			}
			week := func() {
				write("other", "x")
				clock.Ms += (7 * 24 * time.Hour).Milliseconds()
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
			left, err := logtest.ReadKeyed(moved, false, 1000)
			f.must(err)
			if slices.ContainsFunc(left, func(r logtest.Keyed) bool { return r.Key == "k" }) {
				t.Errorf("the deleted key is still there: %+v", left)
			}
		})
	}
}
