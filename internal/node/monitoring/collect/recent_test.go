package collect

import (
	"testing"
	"time"

	"gregor/internal/base/timing"
)

func TestQuantilesForgetOldTimes(t *testing.T) {
	var r recent
	var h timing.Histogram
	var got float64
	for minute, d := range []time.Duration{time.Second, time.Second, 3 * time.Millisecond} {
		h.Add(d)
		r.begin(time.Unix(int64(minute)*60, 0))
		got = quantileMs(r.times("x", timing.Read(&h)), 0.5)
	}
	if got < 2.9 || got > 3.1 {
		t.Errorf("the median is %v ms", got)
	}
}
