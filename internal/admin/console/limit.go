package console

import (
	"context"
	"net/http"
	"time"
)

const (
	maxRequests   = 64 // that run or wait, with the streams; fewer than the listener has connections
	maxStreams    = 32
	maxWork       = 3 // pages, updates and actions that run at one time
	maxScans      = 1 // the same for those that read records or make a plan
	maxLogins     = 2
	maxQueryBytes = 4 << 10
	maxFormBytes  = 256 << 10

	patience = 10 * time.Second // for a slot, for the cluster, and for the browser
)

// slots bounds how many do something at one time.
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

// run calls f when a slot is free, and reports whether it did. Then the slot rests as long as f took, from minRest to a second.
// So a flood of requests leaves processor time to the broker, and a single one is not delayed.
func (s slots) run(ctx context.Context, minRest time.Duration, f func()) bool {
	select {
	case s <- struct{}{}:
	case <-ctx.Done():
		return false
	case <-time.After(patience):
		return false
	}
	start := time.Now()
	defer func() { time.AfterFunc(max(minRest, min(time.Since(start), time.Second)), s.free) }()
	f()
	return true
}

func busy(w http.ResponseWriter) {
	w.Header().Set("Retry-After", "3")
	http.Error(w, "The console is busy. Close some of its pages, or try again in a moment.", http.StatusTooManyRequests)
}
