package replica

import (
	"sync"
	"time"

	"gregor/internal/base/backoff"
)

// batcher decides when queued changes may be sent to the controller:
//   - Only one request is in flight at a time.
//   - Nothing is sent while a caller of hold is still collecting changes.
//   - After a failure, the next request waits for a backoff.
//
// The type that embeds a batcher owns the queue, and guards it with mu.
type batcher struct {
	manager *Manager

	mu       sync.Mutex
	inFlight bool
	// held counts the callers that are delaying the next request to collect more changes.
	held    int
	pauses  backoff.Backoff
	retryAt time.Time // retryAt is the end of the backoff, or zero after a success.
}

// hold delays requests to the controller, so that the changes of many partitions can share one
// request. The returned function ends the delay, and calls the send callback.
func (b *batcher) hold(send func()) (release func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.held++
	return func() {
		b.mu.Lock()
		b.held--
		b.mu.Unlock()
		send()
	}
}

// begin reports whether a request may be sent now, and if so marks it as in flight. mu is held.
func (b *batcher) begin() bool {
	if b.inFlight || b.held > 0 || b.manager.now().Before(b.retryAt) {
		return false
	}
	b.inFlight = true
	return true
}

// end records the result of a request, and returns the pause before the next request. mu is held.
func (b *batcher) end(succeeded bool) time.Duration {
	b.inFlight = false
	if succeeded {
		b.pauses.Reset()
		b.retryAt = time.Time{}
		return 0
	}
	pause := b.pauses.Next()
	b.retryAt = b.manager.now().Add(pause)
	return pause
}
