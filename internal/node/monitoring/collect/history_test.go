package collect

import (
	"math"
	"testing"
)

// A day of ten records a second, scraped every 15 s, and then an idle hour.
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
