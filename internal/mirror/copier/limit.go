package copier

import (
	"sync"
	"time"
)

// headStart is how far the lanes without a backlog may run ahead of the rate limit. The
// backlog lanes together keep at most a second's worth of bytes unpaid, so new records pass them.
const headStart = 2 * time.Second

// burstBytes returns what one read of each lane of a kind may take together. New records wait
// behind these bytes in the link's queue, so they are few. But they must last for some round trips,
// or the lanes would not reach the rate.
func burstBytes(bytesPerSecond int64, roundTrip time.Duration) int64 {
	lasts := min(max(4*roundTrip, 100*time.Millisecond), time.Second)
	return int64(float64(bytesPerSecond) * lasts.Seconds())
}

// rateLimit is shared by the lanes of a mirror. A lane pays for a read afterwards, because only
// then is its size known.
type rateLimit struct {
	mu     sync.Mutex
	paidAt time.Time // paidAt is when the rate has made up for all reads so far.
}

// charge adds a read, and returns how long it takes until the earlier ones are paid for. The lane
// does not wait for its own read, so the next one crosses the link meanwhile.
func (r *rateLimit) charge(bytes int, bytesPerSecond int64, now time.Time) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	debt := max(r.paidAt.Sub(now), 0)
	r.paidAt = now.Add(debt + time.Duration(float64(bytes)/float64(bytesPerSecond)*float64(time.Second)))
	return debt
}
