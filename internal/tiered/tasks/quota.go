package tasks

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/turn"
	"gregor/internal/tiered"
)

// quotaRecheck is how often a waiting upload checks whether the quota has been raised.
const quotaRecheck = time.Second

// copyQuota lets uploads wait for the broker's quota, and records how long they wait.
type copyQuota struct {
	limit func() int64
	// An upload holds this mutex while it waits for the quota, so that uploads proceed in order of
	// arrival. The mutex also guards the next field.
	waiting turn.Mutex
	used    tiered.Quota
	unused  atomic.Int64 // refunded bytes, not yet subtracted from copyQuota.used

	mu    sync.Mutex // no other lock is acquired while mu is held
	waits []quotaWait
}

// quotaWait records one throttling delay, for the metrics.
type quotaWait struct {
	at     time.Time
	length time.Duration
}

// take waits until the quota allows a copy, and then charges size bytes.
func (q *copyQuota) take(ctx context.Context, size int64) error {
	if err := q.waiting.Lock(ctx); err != nil {
		return err
	}
	defer q.waiting.Unlock()
	for {
		q.used.Charge(-q.unused.Swap(0))
		wait := q.used.Wait(q.limit(), time.Now())
		if wait == 0 {
			q.used.Charge(size)
			return nil
		}
		q.noteWait(wait)
		if !clock.Sleep(ctx, min(wait, quotaRecheck)) {
			return ctx.Err()
		}
	}
}

// refund gives back the bytes that were charged for a segment whose upload never began, so that
// retries do not exhaust the quota.
func (q *copyQuota) refund(size int64) { q.unused.Add(size) }

func (q *copyQuota) noteWait(length time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.forgetOldWaits()
	q.waits = append(q.waits, quotaWait{at: time.Now(), length: length})
}

// forgetOldWaits drops the waits that are older than a minute. The caller holds mu.
func (q *copyQuota) forgetOldWaits() {
	for len(q.waits) > 0 && time.Since(q.waits[0].at) > time.Minute {
		q.waits = q.waits[1:]
	}
}

// throttled returns the average and the longest wait of the last minute.
func (q *copyQuota) throttled() (average, longest time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.forgetOldWaits()
	for _, w := range q.waits {
		average += w.length / time.Duration(len(q.waits))
		longest = max(longest, w.length)
	}
	return average, longest
}

// pace limits the combined rate of all uploads.
type pace struct {
	bytesPerSecond int64

	mu   sync.Mutex // no other lock is acquired while mu is held
	free time.Time  // earliest time at which the next bytes may be sent
}

// most returns the maximum size of one read. Small reads keep the pauses short, so that connections
// to the store do not time out.
func (p *pace) most() int64 {
	if p.bytesPerSecond <= 0 {
		return math.MaxInt64
	}
	return max(p.bytesPerSecond/10, 1)
}

// wait blocks until the rate limit allows n more bytes, or until ctx ends.
func (p *pace) wait(ctx context.Context, n int) error {
	if p.bytesPerSecond <= 0 {
		return nil
	}
	p.mu.Lock()
	if now := time.Now(); p.free.Before(now) {
		p.free = now
	}
	turn := p.free
	p.free = turn.Add(time.Duration(float64(n) / float64(p.bytesPerSecond) * float64(time.Second)))
	p.mu.Unlock()
	if !clock.Sleep(ctx, time.Until(turn)) {
		return ctx.Err()
	}
	return nil
}
