package quota

import (
	"math"
	"time"
)

// Window is the time over which a rate is measured: quota.window.num samples of
// quota.window.size.seconds each.
type Window struct {
	Samples int
	Width   time.Duration
}

func (w Window) whole() time.Duration { return time.Duration(w.Samples) * w.Width }

// Rate sums values in the samples of a sliding window, like Kafka's class of this name.
type Rate struct {
	window Window
	// samples is a ring of up to Window.Samples+1 entries. The extra entry is needed because the
	// oldest sample is only partly inside the window.
	samples []sample
	at      int     // index of the current sample
	others  float64 // sum of all samples but the current one, including expired samples
}

type sample struct {
	start, last time.Time // when the sample began, and when its last value was added
	sum         float64
}

// NewRate returns a Rate over the window w, with no recorded values.
func NewRate(w Window) *Rate { return &Rate{window: w} }

// Add records a value. A negative value undoes an earlier Add.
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

// Wait returns how long the client must pause for the rate to fall to limit, rounded to
// milliseconds. A burst may use quota that earlier samples left unused.
func (r *Rate) Wait(limit float64, now time.Time) time.Duration {
	sum, over := r.measure(now)
	return milliseconds((sum/over.Seconds() - limit) / limit * over.Seconds())
}

// atMost returns a cheap upper bound for the sum that measure returns. Add must have been called at
// least once.
func (r *Rate) atMost() float64 { return r.others + r.samples[r.at].sum }

// measure returns the sum of the samples in the window, and the duration to divide the sum by. The
// duration covers at least Window.Samples-1 samples, so that the first few values do not look like
// a high rate.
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

// IsExpired reports whether all recorded values are older than the window.
func (r *Rate) IsExpired(now time.Time) bool {
	return len(r.samples) == 0 || now.Sub(r.samples[r.at].last) >= r.window.whole()
}

// milliseconds converts seconds to whole milliseconds, clamped to the range of throttle_time_ms.
func milliseconds(seconds float64) time.Duration {
	return time.Duration(min(max(math.Round(seconds*1000), 0), math.MaxInt32)) * time.Millisecond
}
