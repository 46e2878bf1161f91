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
	// observerSilence is how long an observer may go without fetching before snapshots stop waiting
	// for it.
	observerSilence = 2 * time.Second
)

// awaitObservers delays a snapshot at the given end offset, so that active observers can first
// fetch the log up to there. After the snapshot, an observer that lacks only one batch must
// download the whole snapshot.
//
// It polls, because signaling each fetch would also wake the long polls of all observers.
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
