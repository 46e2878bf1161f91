package raft

import (
	"context"
	"time"

	"gregor/internal/base/clock"
)

const (
	// maxObserverWait limits how long a snapshot waits for observers, so that a slow observer
	// cannot prevent compaction.
	maxObserverWait      = time.Second
	observerWaitInterval = 5 * time.Millisecond
	// observerSilence is how long after its last fetch an observer still delays snapshots.
	observerSilence = 2 * time.Second
)

// awaitObservers gives active observers time to fetch the log up to end, before a snapshot is taken
// at that offset. Afterwards an observer would have to download the whole snapshot, even if it
// lacked only one batch. Also, a broker of an older release does not notice topic deletions in a
// snapshot, and would keep the topic's logs as strays.
//
// It polls instead of using await, because a notify for each fetch would wake the long polls of all
// observers.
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

// hasObserverBelow reports whether an observer that has fetched lately lacks records below an
// offset.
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
