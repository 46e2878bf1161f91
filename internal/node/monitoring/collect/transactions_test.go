package collect

import (
	"testing"
	"time"
)

func TestOnlyALastStableOffsetThatStandsStillGetsOld(t *testing.T) {
	var open openSince
	for minute, step := range []struct {
		offset int64 // -1: no transaction is open
		want   time.Duration
	}{{5, 0}, {5, time.Minute}, {5, 2 * time.Minute}, {9, 0}, {9, time.Minute}, {-1, 0}, {9, 0}} {
		if step.offset >= 0 {
			got := open.see(stableOffset{"p", step.offset}, time.Unix(60*int64(minute), 0))
			if got != step.want {
				t.Errorf("minute %d: got %v, want %v", minute, got, step.want)
			}
		}
		open.endScrape()
	}
}
