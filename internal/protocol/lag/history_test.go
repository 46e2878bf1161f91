package lag

import "testing"

// A partition receives ten records a second for a day, and is then idle for an hour. Its end offset
// is sampled every 15 s. The arrivals estimated from the samples must be accurate to a second.
func TestArrivalIsEstimatedFromSamples(t *testing.T) {
	const day, hour = 86_400, 3600
	var h history
	for s := int64(0); s <= day+hour; s += 15 {
		h = h.with(point{s * 1000, 10 * min(s, day)})
	}
	for offset, want := range map[int64]int64{10*day - 1: day, 5*day - 1: day / 2, -5: 0} {
		got := h.arrivalMs(firstRecord{offset: offset, timestampMs: -1}, 0) / 1000
		if got < want-1 || got > want+1 || len(h) > maxPoints {
			t.Errorf("offset %d arrived at %d s by %d points, want %d", offset, got, len(h), want)
		}
	}
}

// The rate rises all day, so the estimates are good only if samples of every age are kept.
func TestArrivalIsAccurateRelativeToItsAge(t *testing.T) {
	const day = 86_400
	var h history
	for s := range int64(day + 1) {
		h = h.with(point{s * 1000, s * s})
	}
	for _, age := range []int64{10, 600, 3600, day / 4} {
		got := day - h.arrivalMs(firstRecord{offset: (day - age) * (day - age), timestampMs: -1}, 0)/1000
		if got < age-age/10 || got > age+age/10 {
			t.Errorf("got an age of %d s, want about %d s", got, age)
		}
	}
}

func TestATimestampIsBelievedOnlyIfItCanBeTrue(t *testing.T) {
	const hour = 3_600_000
	h := history{{100 * hour, 10}, {110 * hour, 11}}
	for name, c := range map[string]struct{ offset, timestamp, begun, written, since, want int64 }{
		"between the samples":        {10, 103, 0, 0, 0, 103},
		"older than the samples":     {10, 3, 0, 0, 1, 110},
		"younger than the samples":   {10, 999, 0, 0, 1, 110},
		"restart, slow group":        {5, 60, 50, 90, 99, 60},
		"restart, copied file":       {5, 60, 80, 90, 55, 60},
		"restart, replayed record":   {5, 3, 50, 90, 70, 70},
		"restart, no timestamp":      {5, -1, 50, 90, 20, 50},
		"restart, future timestamp":  {5, 999, 50, 90, 70, 70},
		"restart, no time of commit": {5, 3, 50, 90, 0, 90},
	} {
		r := firstRecord{c.offset, c.timestamp * hour, c.begun * hour, c.written * hour, 0}
		if got := h.arrivalMs(r, c.since*hour) / hour; got != c.want {
			t.Errorf("%s: got the hour %d, want %d", name, got, c.want)
		}
	}
}
