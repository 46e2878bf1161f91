package raft

import (
	"context"
	"time"

	"gregor/internal/base/clock"
)

const (
	maxObserverWait      = time.Second // for each snapshot, so that a slow observer cannot make the log grow
	observerWaitInterval = 5 * time.Millisecond
	observerSilence      = 2 * time.Second // after which an observer is not waited for
)

// awaitObservers gives running observers the time to fetch the log up to the end of a coming snapshot. Afterwards they could get only
// the whole snapshot, even if they lack a single batch. And a broker of an older release does not learn from a snapshot that a topic
// was deleted, so it would keep the topic's logs as strays.
//
// It polls, because await would need a notify for each fetch, which wakes the long polls of all other observers.
func (e *Engine) awaitObservers(ctx context.Context, end int64) {
	if e.isStepped() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxObserverWait)
	defer cancel()
	for e.hasObserverBelow(end) {
		if !clock.Sleep(ctx, observerWaitInterval) {
			return
		}
	}
}

// hasObserverBelow reports whether an observer that has fetched lately lacks records below an offset.
func (e *Engine) hasObserverBelow(offset int64) bool {
	sinceMs := e.o.Now().Add(-observerSilence).UnixMilli()
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	for _, o := range e.shared.observers {
		if o.offset < offset && o.lastFetchMs > sinceMs {
			return true
		}
	}
	return false
}
