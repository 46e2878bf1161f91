package cleaner

import (
	"context"
	"math"
	"sync"
	"time"

	"gregor/internal/base/clock"
)

// Throttle limits the combined I/O rate of the goroutines that share it.
type Throttle struct {
	rate func() float64 // bytes per second; 0 or less: no limit

	mu   sync.Mutex
	free time.Time // free is the earliest time at which the next Wait may return.
}

// NewThrottle returns a Throttle. Every Wait calls rate to get the current limit in bytes per
// second.
func NewThrottle(rate func() float64) *Throttle { return &Throttle{rate: rate} }

// maxWait is the interval at which a long Wait checks whether the limit has been lifted.
const maxWait = time.Second

// Wait blocks until the rate limit allows n more bytes of I/O, or until ctx ends. It returns
// ctx.Err(). A nil Throttle never blocks.
func (t *Throttle) Wait(ctx context.Context, n int) error {
	if t == nil {
		return ctx.Err()
	}
	rate := t.rate()
	if rate <= 0 || rate >= math.MaxInt64 {
		return ctx.Err()
	}
	now := time.Now()
	t.mu.Lock()
	if t.free.Before(now) {
		t.free = now
	}
	until := t.free
	t.free = t.free.Add(time.Duration(min(float64(n)/rate, 3600) * float64(time.Second)))
	t.mu.Unlock()
	for left := until.Sub(now); left > 0 && clock.Sleep(ctx, min(left, maxWait)); left = time.Until(until) {
		if rate := t.rate(); rate <= 0 || rate >= math.MaxInt64 {
			break
		}
	}
	return ctx.Err()
}
