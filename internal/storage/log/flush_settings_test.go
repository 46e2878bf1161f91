package log

import (
	"fmt"
	"math"
	"testing"
	"testing/synctest"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

// The test changes the log's settings while a flush is blocked, and keeps appending. A read must
// always return exactly the appended records from the requested offset on. This is checked during
// the flush, after it, and after a restart.
func TestReadsStayCorrectIfSettingsChangeDuringAFlush(t *testing.T) {
	size := len(logtest.Batch("six six"))
	for name, change := range map[string]func(c *Config){
		"flush.messages is taken back":                   func(c *Config) { c.FlushMessages = math.MaxInt64 },
		"flush.messages is taken back and segments roll": func(c *Config) { c.FlushMessages, c.SegmentBytes = math.MaxInt64, size },
		"segments roll": func(c *Config) { c.SegmentBytes = size },
		"preallocate is taken back and segments roll": func(c *Config) { c.Preallocate, c.SegmentBytes = false, size },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.opts.Config.Preallocate, f.opts.Config.SegmentBytes = true, 100*size
				gate := f.gated()
				l := f.open()
				l.OnFlushed(func() {})
				var want []string
				put := func(v string) {
					t.Helper()
					if _, err := l.AppendLeader(logtest.Batch(v), 0, Client); err != nil {
						t.Fatal(err)
					}
					want = append(want, fmt.Sprintf("%d:%s", len(want), v))
				}
				check := func(when string, all bool) {
					t.Helper()
					got, err := logtest.Values(l, 0)
					if err != nil || len(got) > len(want) || fmt.Sprint(got) != fmt.Sprint(want[:len(got)]) || all && len(got) < len(want) {
						t.Errorf("%s: read %v, appended %v: %v", when, got, want, err)
					}
				}
				put("first")
				// Wait until the flush of the first record is blocked.
				synctest.Wait()
				put("second")
				cfg := *l.Config()
				change(&cfg)
				l.SetConfig(&cfg)
				if cfg.FlushMessages == 1 {
					// Unblock the flush now. With flush.messages=1, an append that rolls the
					// segment would wait for it.
					close(gate)
				}
				put("third")
				put("fourth")
				check("during the flush", cfg.FlushMessages > 1)
				if cfg.FlushMessages > 1 {
					close(gate)
				}
				synctest.Wait()
				check("after the flush", true)
				if err := l.Close(); err != nil {
					t.Fatal(err)
				}
				f.opts.CleanShutdown = true
				l = f.open()
				check("after a restart", true)
				if info, err := f.fs.Stat(logfile.SegmentPath(f.opts.Dir, 0, logfile.LogSuffix)); err != nil ||
					info.Size() > int64(4*size+20) {
					t.Errorf("the first segment has %d bytes: %v", info.Size(), err)
				}
			})
		})
	}
}
