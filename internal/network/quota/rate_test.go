package quota

import (
	"testing"
	"time"

	"gregor/test/kit"
)

var (
	begin  = time.Unix(1000, 0)
	kafkas = Window{11, time.Second} // Kafka's default quota window
)

// A burst may use the quota of the whole window without being throttled. Anything beyond that is
// delayed until the average rate is back at the limit.
func TestRateAllowsBursts(t *testing.T) {
	r := NewRate(kafkas)
	for i := range 100 {
		r.Add(1, begin)
		if r.Wait(10, begin) != 0 {
			t.Fatalf("value %d waits %v", i+1, r.Wait(10, begin))
		}
	}
	for i := range 3 {
		want := time.Duration(i+1) * 100 * time.Millisecond
		r.Add(1, begin)
		if r.Wait(10, begin) != want {
			t.Errorf("value %d waits %v, want %v", 101+i, r.Wait(10, begin), want)
		}
	}
	r.Add(-3, begin)
	if r.Wait(10, begin) != 0 {
		t.Errorf("it waits %v for values that were taken back", r.Wait(10, begin))
	}
}

// A client that always waits out its throttle time must achieve roughly its quota, for any window
// and request size. With large requests it gets somewhat more, because a whole sample leaves the
// window at a time.
func TestRateIsKept(t *testing.T) {
	for _, w := range []Window{kafkas, {1, time.Second}, {2, time.Second}, {3, 200 * time.Millisecond}, {5, time.Minute}} {
		for _, size := range []float64{1, 30, 5000} {
			r, now, sum := NewRate(w), begin, 0.0
			const limit = 100.0
			duration := 2000 * time.Second
			if size == 1 && w.whole() < time.Minute {
				// These cases need the most requests, so shorten them outside the soak run.
				duration = kit.Size(duration/10, duration)
			}
			for now.Sub(begin) < duration {
				r.Add(size, now)
				sum += size
				now = now.Add(max(r.Wait(limit, now), time.Millisecond))
			}
			rate := sum / now.Sub(begin).Seconds()
			if rate < 0.9*limit || rate > 1.3*limit {
				t.Errorf("window %v, requests of %v: %v a second, limit %v", w, size, rate, limit)
			}
		}
	}
}

func TestRateExpires(t *testing.T) {
	r := NewRate(kafkas)
	if !r.IsExpired(begin) {
		t.Error("a new rate is not expired")
	}
	r.Add(1000, begin)
	if end := begin.Add(11*time.Second - 1); r.IsExpired(end) || r.Wait(10, end) == 0 {
		t.Error("it expired before the end of the window")
	}
	if end := begin.Add(11 * time.Second); !r.IsExpired(end) || r.Wait(10, end) != 0 {
		t.Errorf("at the end of the window it waits %v", r.Wait(10, end))
	}
}
