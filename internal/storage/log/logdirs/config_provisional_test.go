package logdirs

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logtest"
)

// A log that is loaded from disk does not know its topic's settings yet. Meanwhile the broker's
// default retention and compaction settings must not remove any record or producer state. The same
// values do take effect once they are passed to SetConfig.
func TestLoadedLogWaitsForItsSettings(t *testing.T) {
	for name, set := range map[string]func(c *log.Config){
		"retention by time": func(c *log.Config) { c.RetentionMs = 1 },
		"retention by size": func(c *log.Config) { c.RetentionMs, c.RetentionBytes = -1, 1 },
		"compaction":        func(c *log.Config) { c.CleanupDelete, c.CleanupCompact = false, true },
	} {
		t.Run(name, func(t *testing.T) {
			f, clock := newDirsFixture(t), &logtest.Clock{Ms: logtest.EpochMs}
			defaults := log.DefaultConfig()
			set(defaults)
			f.o.Config, f.o.Clock, f.o.Stepped = defaults, clock.Now, true
			d := f.open()
			l := f.create(d, "t", 0)
			small := log.DefaultConfig()
			// Each segment holds one batch. The records have no keys, so compaction would remove
			// them.
			small.SegmentBytes = 100
			l.SetConfig(small)
			for i := range int32(5) {
				if _, err := appendLeader(l, logtest.ProducerBatch(7, 0, i, fmt.Sprint("value ", i)), 0, log.Client); err != nil {
					t.Fatal(err)
				}
			}
			l.SetHighWatermark(l.EndOffset())
			f.close(d)

			d = f.open()
			defer f.close(d)
			l = d.Get("t", 0)
			afterMonth := func() (records, producers int) {
				clock.Ms += (30 * 24 * time.Hour).Milliseconds()
				d.Step()
				got, err := logtest.Values(l, l.StartOffset())
				if err != nil {
					t.Fatal(err)
				}
				return len(got), len(l.Producers())
			}
			if records, producers := afterMonth(); records != 5 || producers != 1 {
				t.Errorf("without its settings the log has %d records and %d producers, want 5 and 1", records, producers)
			}
			l.SetConfig(defaults)
			if records, producers := afterMonth(); records > 1 || producers != 0 {
				t.Errorf("with its settings the log has %d records and %d producers, want at most 1 and 0", records, producers)
			}
		})
	}
}

// A future log is the copy made for a move to another directory. It must not apply the broker's
// defaults while the topic's settings are unknown: not when it is new, not after a restart, and not
// after it has replaced the current log.
func TestFutureLogWaitsForItsSettings(t *testing.T) {
	f := newDirsFixture(t)
	d := f.open()
	f.create(d, "t", 0).SetConfig(log.DefaultConfig())
	f.close(d)

	d = f.open()
	future, err := d.CreateFuture("t", 0, d.Dirs()[1].ID)
	if err != nil {
		t.Fatal(err)
	}
	if !future.Config().IsProvisional() {
		t.Error("the new copy acts on the broker's defaults, want a provisional configuration")
	}
	f.close(d)

	d = f.open()
	defer f.close(d)
	if !d.Future("t", 0).Config().IsProvisional() {
		t.Error("the loaded copy acts on the broker's defaults, want a provisional configuration")
	}
	moved, err := d.Promote("t", 0)
	if err != nil {
		t.Fatal(err)
	}
	if !moved.Config().IsProvisional() {
		t.Error("the promoted copy acts on the broker's defaults, want a provisional configuration")
	}
}
