package replica

import (
	"math"
	"time"
)

// quota measures a rate over the samples of a sliding window, as Kafka's quotas do, and compares it
// with a limit. The caller passes the time. The zero quota has no limit.
type quota struct {
	// limit is in bytes per second. It applies only if quota.set is true.
	limit   float64
	set     bool
	width   time.Duration // width is the duration of one sample.
	samples []quotaSample // samples is a ring buffer that covers the window.
	at      int           // at is the index of the current sample.
}

type quotaSample struct {
	start time.Time
	sum   float64
}

// newQuota returns a quota whose window has n samples. Kafka's default is 11 samples of one second.
func newQuota(n int, width time.Duration) quota {
	return quota{width: width, samples: make([]quotaSample, max(n, 2))}
}

// setLimit changes the limit, and keeps the samples.
func (q *quota) setLimit(bytesPerSecond int64) {
	q.limit, q.set = float64(bytesPerSecond), bytesPerSecond != unlimited
}

const unlimited = int64(math.MaxInt64)

// record adds transferred bytes.
func (q *quota) record(bytes int, now time.Time) {
	s := &q.samples[q.at]
	if s.start.IsZero() {
		s.start = now
	}
	if now.Sub(s.start) >= q.width {
		q.at = (q.at + 1) % len(q.samples)
		s = &q.samples[q.at]
		*s = quotaSample{start: now}
	}
	s.sum += float64(bytes)
}

// rate returns the bytes per second in the sliding window. It divides the bytes of all samples by
// the age of the oldest sample. If that age is less than the duration of one sample, it divides by
// that duration.
func (q *quota) rate(now time.Time) float64 {
	oldest, sum := now, 0.0
	window := q.width * time.Duration(len(q.samples))
	for i := range q.samples {
		s := &q.samples[i]
		if s.start.IsZero() || now.Sub(s.start) >= window {
			continue
		}
		sum += s.sum
		if s.start.Before(oldest) {
			oldest = s.start
		}
	}
	return sum / max(now.Sub(oldest), q.width).Seconds()
}

// exceeded reports whether the rate is above the limit.
func (q *quota) exceeded(now time.Time) bool { return q.set && q.rate(now) > q.limit }

// wait returns how long the caller must pause for the rate to drop to the limit. The result is at
// most the length of the window.
func (q *quota) wait(now time.Time) time.Duration {
	if !q.exceeded(now) {
		return 0
	}
	window := q.width * time.Duration(len(q.samples))
	low, high := time.Duration(0), window
	// Binary search works because the rate falls as time passes.
	for high-low > time.Millisecond {
		if mid := (low + high) / 2; q.exceeded(now.Add(mid)) {
			low = mid
		} else {
			high = mid
		}
	}
	return high
}
