package console

import (
	"context"
	"net/http"
	"time"
)

const (
	// maxRequests limits the HTTP requests that run or wait, including the streams that update open
	// pages. It is below the HTTP listener's connection limit.
	maxRequests   = 64
	maxStreams    = 32
	maxWaits      = 24 // requests that wait for the end of a search, or send a download
	maxWork       = 3  // pages, updates and actions that run at one time
	maxScans      = 1  // concurrent requests that read one record or make a plan
	maxLogins     = 2
	maxQueryBytes = 4 << 10
	maxFormBytes  = 256 << 10

	// waitTimeout limits each wait for a free slot, for the cluster, or for the browser.
	waitTimeout = 10 * time.Second
)

// slots is a counting semaphore.
type slots chan struct{}

func (s slots) try() bool {
	select {
	case s <- struct{}{}:
		return true
	default:
		return false
	}
}

func (s slots) free() { <-s }

// run calls f once a slot is free. It returns false if ctx ends or the wait times out.
//
// After f returns, the slot stays occupied for a cooldown. The cooldown is as long as f took, but
// at least minCooldown and at most a second. So a flood of requests leaves CPU time for the broker,
// while a single request is not delayed.
func (s slots) run(ctx context.Context, minCooldown time.Duration, f func()) bool {
	select {
	case s <- struct{}{}:
	case <-ctx.Done():
		return false
	case <-time.After(waitTimeout):
		return false
	}
	start := time.Now()
	defer func() { time.AfterFunc(max(minCooldown, min(time.Since(start), time.Second)), s.free) }()
	f()
	return true
}

func busy(w http.ResponseWriter) {
	w.Header().Set("Retry-After", "3")
	http.Error(w, "The console is busy. Close some of its pages, or try again in a moment.", http.StatusTooManyRequests)
}
