package tasks

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/turn"
	"gregor/internal/network/quota"
)

// quotaRecheck is how often a waiting upload checks whether the quota has been raised.
const quotaRecheck = time.Second

// copyQuota limits the rate at which a broker uploads segments to the remote store (KIP-956). As in
// Kafka, an upload waits until the quota is no longer exceeded. The whole segment is then counted
// at once.
//
// Kafka forgets the counted bytes when its sampling window has passed, so large segments can far
// exceed the quota. copyQuota instead lets the count drain at the configured rate.
type copyQuota struct {
	limit  func() int64
	window quota.Window
	// An upload holds this mutex while it waits for the quota, so that uploads proceed in order of
	// arrival. The mutex also guards the next two fields.
	waiting turn.Mutex
	used    float64 // bytes counted against the quota at the time usedAt
	usedAt  time.Time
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
		wait := q.tryTake(size, time.Now())
		if wait == 0 {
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

// tryTake charges size bytes and returns 0 if the quota allows a copy. Otherwise it returns how
// long to wait.
func (q *copyQuota) tryTake(size int64, now time.Time) time.Duration {
	q.used -= float64(q.unused.Swap(0))
	limit := float64(q.limit())
	if limit <= 0 {
		q.used = 0
		return 0
	}
	q.used = max(0, q.used-limit*now.Sub(q.usedAt).Seconds())
	q.usedAt = now
	burst := time.Duration(max(q.window.Samples-1, 1)) * q.window.Width
	seconds := q.used/limit - burst.Seconds()
	if seconds > 0 {
		const year = 365 * 24 * 3600 // keeps the duration from overflowing
		return max(time.Duration(min(seconds, year)*float64(time.Second)), time.Millisecond)
	}
	q.used += float64(size)
	return 0
}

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
