package tiered

import (
	"time"

	"gregor/internal/network/quota"
)

// Quota limits a broker's uploads, or its remote reads (KIP-956). As in Kafka, a transfer waits
// until the quota is no longer exceeded, and is then charged at once. The caller provides the lock.
//
// Kafka forgets the charged bytes when its sampling window has passed, so large transfers can far
// exceed the limit. A Quota instead lets them drain at the rate of the limit.
type Quota struct {
	// Window sets the burst after a pause, which is the limit for all samples but one.
	Window quota.Window

	used  float64 // the bytes that had not drained at the time at
	limit float64 // the bytes per second at that time
	at    time.Time
}

// Charge counts bytes against the quota. A negative count gives them back.
func (q *Quota) Charge(bytes int64) { q.used += float64(bytes) }

// Wait returns how long the next transfer must wait. A limit below 1 means that there is none.
func (q *Quota) Wait(bytesPerSecond int64, now time.Time) time.Duration {
	limit := float64(max(bytesPerSecond, 0))
	q.used = max(0, q.used-q.limit*now.Sub(q.at).Seconds())
	switch {
	case q.limit == 0:
		q.used = 0
	case limit < q.limit: // What the higher limit has allowed must not cause a long pause now.
		q.used *= limit / q.limit
	}
	q.limit = limit
	q.at = now

	burst := time.Duration(max(q.Window.Samples-1, 1)) * q.Window.Width
	excess := q.used - limit*burst.Seconds()
	if excess <= 0 {
		return 0
	}
	const year = 365 * 24 * 3600 // keeps the duration from overflowing
	return max(time.Duration(min(excess/limit, year)*float64(time.Second)), time.Millisecond)
}
