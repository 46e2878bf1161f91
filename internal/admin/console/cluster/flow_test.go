package cluster

import (
	"testing"
	"time"
)

func TestAPartitionStaysActiveForAMinuteAfterItsRateIsZero(t *testing.T) {
	p := &Partition{End: -1}
	for _, step := range []struct {
		second, end int64
		rate        float64
		active      bool
	}{
		{0, 500, 0, false}, {1, 510, 10, true}, {2, 510, 5, true}, {5, 510, 2, true}, {10, 510, 0, true}, {61, 510, 0, true},
		{62, 510, 0, false}, {63, -1, 0, false}, {64, 510, 0, false}, {65, 400, 0, false}, {66, 401, 1, true},
	} {
		p.observe(offsetSample{step.end, time.Unix(step.second, 0)})
		if p.Rate != step.rate || p.Active != step.active {
			t.Errorf("got rate %v and active %v, want %+v", p.Rate, p.Active, step)
		}
	}
}
