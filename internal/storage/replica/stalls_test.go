package replica

import (
	"testing"
	"time"

	"gregor/internal/base/health"
)

func TestMoveProgressesOnlyWhenACopyGetsCloserOrCompletes(t *testing.T) {
	a, b := &Partition{topic: "t", index: 0}, &Partition{topic: "t", index: 1}
	var m Manager
	for second, step := range []struct {
		what       string
		lags       map[*Partition]int64
		progressed int64
	}{
		{"the copies begin", map[*Partition]int64{a: 100, b: 100}, 0},
		{"both fall behind", map[*Partition]int64{a: 150, b: 110}, 0},
		{"one gains, but less than it has lost", map[*Partition]int64{a: 120, b: 120}, 0},
		{"one gets closer, and the other waits for the throttle", map[*Partition]int64{a: 90, b: 130}, 3},
		{"one is complete", map[*Partition]int64{b: 140}, 4},
		{"the other stands still", map[*Partition]int64{b: 140}, 4},
		{"a new copy is no progress", map[*Partition]int64{a: 5, b: 140}, 4},
		{"all are complete", nil, 0},
	} {
		lags := map[int32][]copyLag{}
		for p, lag := range step.lags {
			lags[4] = append(lags[4], copyLag{p, lag, lag})
		}
		m.stalls.update(lags, time.Unix(int64(second), 0))
		reported := 0
		m.ReportMoves(func(p health.Problem) {
			reported++
			if p.Since.Unix() != step.progressed {
				t.Errorf("%s: the last progress of %s was at second %d, want %d", step.what, p.Subject, p.Since.Unix(), step.progressed)
			}
		})
		if reported != len(step.lags) {
			t.Errorf("%s: %d copies are reported", step.what, reported)
		}
	}
}
