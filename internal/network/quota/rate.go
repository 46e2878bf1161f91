package quota

import (
	"math"
	"time"
)

// Window is the time over which a rate is measured: quota.window.num samples of quota.window.size.seconds each.
type Window struct {
	Samples int
	Width   time.Duration
}

func (w Window) whole() time.Duration { return time.Duration(w.Samples) * w.Width }

// Rate sums values in the samples of a sliding window, like Kafka's class of this name.
type Rate struct {
	window  Window
	samples []sample // a ring of one more than the window has, because the oldest is only partly in the window
	at      int      // the current one
	others  float64  // sum of the other samples, also of expired ones
	removed bool     // its meter has forgotten it
}

type sample struct {
	start, last time.Time // when it began, and when a value was added
	sum         float64
}

// NewRate returns a rate of 0.
func NewRate(w Window) *Rate { return &Rate{window: w} }

// Add counts a value. A negative value takes back what was counted.
func (r *Rate) Add(value float64, now time.Time) {
	if len(r.samples) == 0 {
		r.samples = append(r.samples, sample{start: now})
	}
	if now.Sub(r.samples[r.at].start) >= r.window.Width {
		r.at = (r.at + 1) % (r.window.Samples + 1)
		if r.at == len(r.samples) {
			r.samples = append(r.samples, sample{})
		}
		r.samples[r.at], r.others = sample{start: now}, 0
		for i := range r.samples {
			r.others += r.samples[i].sum
		}
	}
	s := &r.samples[r.at]
	s.sum += value
	s.last = now
}

// Wait returns how long nothing must be added until the rate is at the limit, in whole milliseconds. A burst may use what the samples
// before left unused.
func (r *Rate) Wait(limit float64, now time.Time) time.Duration {
	sum, over := r.measure(now)
	return milliseconds((sum/over.Seconds() - limit) / limit * over.Seconds())
}

// atMost returns an upper bound for the sum of measure, much faster. Something must have been added.
func (r *Rate) atMost() float64 { return r.others + r.samples[r.at].sum }

// measure returns the sum of the samples in the window, and the time to divide it by. All samples but one count as full at least, so that
// the first values do not look like a high rate.
func (r *Rate) measure(now time.Time) (sum float64, over time.Duration) {
	oldest := now
	for i := range r.samples {
		s := &r.samples[i]
		if now.Sub(s.last) >= r.window.whole() {
			continue
		}
		sum += s.sum
		if s.start.Before(oldest) {
			oldest = s.start
		}
	}
	over = now.Sub(oldest)
	if missing := r.window.Samples - 1 - int(over/r.window.Width); missing > 0 {
		over += time.Duration(missing) * r.window.Width
	}
	return sum, max(over, r.window.Width)
}

// IsExpired reports whether all that was added is out of the window.
func (r *Rate) IsExpired(now time.Time) bool {
	return len(r.samples) == 0 || now.Sub(r.samples[r.at].last) >= r.window.whole()
}

// milliseconds returns a time as it fits into throttle_time_ms.
func milliseconds(seconds float64) time.Duration {
	return time.Duration(min(max(math.Round(seconds*1000), 0), math.MaxInt32)) * time.Millisecond
}
