package collect

import (
	"math"
	"testing"
)

// A partition receives ten records a second for a day, and is then idle for an hour. Its end offset
// is sampled every 15 s. The record ages estimated from the samples must be accurate to a second.
func TestAgeOfRecordsIsEstimatedFromScrapes(t *testing.T) {
	const day, hour = 86_400, 3600
	var h history
	for s := int64(0); s <= day+hour; s += 15 {
		h = h.with(point{s * 1000, 10 * min(s, day)})
	}
	for offset, want := range map[int64]float64{10 * day: 0, 10*day - 1: hour, 5*day - 1: day/2 + hour, -5: day + hour} {
		if got := h.age(offset); math.Abs(got-want) > 1 || len(h) > maxPoints {
			t.Errorf("offset %d is %v s old by %d points, want %v", offset, got, len(h), want)
		}
	}
}
