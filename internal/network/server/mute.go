package server

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/clock"
)

// A client that exceeds a quota gets its response immediately, with a throttle_time_ms. Its
// connection is muted for that time: the server reads no more requests from it, whether or not the
// client backs off (KIP-219). Muting only makes the connection's reader sleep on a timer.

// TimeQuota limits the time that the server works for each client (request_percentage).
type TimeQuota interface {
	// IsOn reports whether any client has a request_percentage quota. If none has, the server need
	// not measure how long requests take.
	IsOn() bool
	// Count charges the processing time of r to the client's quota, and returns the throttle time.
	Count(r *Request, took time.Duration) time.Duration
}

// Mute stops reading requests from the client for d. Requests that were already read are still
// answered. Connections from other nodes are never muted, because their heartbeats must arrive.
func (c *Conn) Mute(d time.Duration) {
	if c.fromNode.Load() {
		return
	}
	c.mutedAs.Store(new(c.principal))
	until := int64(time.Since(c.server.began) + d)
	for {
		old := c.mutedUntil.Load()
		if until <= old || c.mutedUntil.CompareAndSwap(old, until) {
			return
		}
	}
}

// waitMuted sleeps until the throttle time is over. It returns false if the connection is closed
// first.
func (c *Conn) waitMuted() bool {
	c.flush() // send the finished responses before sleeping
	for {
		until := c.mutedUntil.Load()
		d := time.Duration(until) - time.Since(c.server.began)
		if d <= 0 {
			if c.mutedUntil.CompareAndSwap(until, 0) {
				return true
			}
			continue // Mute has set a new end time in the meantime
		}
		if !clock.Sleep(c.ctx, d) {
			return false
		}
	}
}

// workTimer measures the time that a request counts against request_percentage: until the request
// is answered or its handler returns, whichever comes first. A nil workTimer measures nothing.
type workTimer struct {
	began time.Time
	took  atomic.Int64 // nanoseconds; 0: still running
}

func (c *Conn) startWork() *workTimer {
	if q := c.server.quota; q == nil || !q.IsOn() {
		return nil
	}
	return &workTimer{began: time.Now()}
}

func (w *workTimer) end() {
	if w != nil {
		w.took.CompareAndSwap(0, max(int64(time.Since(w.began)), 1))
	}
}

// CountWork charges the request's processing time to the client's quota, and returns the throttle
// time. The Reply methods call CountWork if the handler has not.
func (r *Request) CountWork() time.Duration {
	w := r.work
	if w == nil {
		return 0
	}
	r.work = nil
	w.end()
	return r.Conn.server.quota.Count(r, time.Duration(w.took.Load()))
}

// FreeWork exempts the request from the request_percentage quota.
func (r *Request) FreeWork() { r.work = nil }

// throttled mutes the connection, and returns the throttle time for the response. That time is the
// larger of ms and the throttle time of the request_percentage quota.
func (r *Request) throttled(ms int32) int32 {
	if r.work != nil {
		ms = max(ms, int32(r.CountWork().Milliseconds()))
	}
	if ms > 0 {
		r.Conn.server.stats.Throttled.Add(1)
		r.Conn.server.stats.ThrottledMs.Add(int64(ms))
		r.Conn.Mute(time.Duration(ms) * time.Millisecond)
	}
	return ms
}

// throttle mutes the connection if the client has exceeded a quota. It raises the throttle time in
// resp if the request_percentage quota demands a longer time.
func (r *Request) throttle(resp kmsg.Response) {
	t, ok := resp.(kmsg.ThrottleResponse)
	if !ok {
		return
	}
	was, _ := t.Throttle()
	if ms := r.throttled(was); ms != was {
		resp.(kmsg.SetThrottleResponse).SetThrottle(ms)
	}
}
