package convert

import (
	"sync"
	"time"

	"gregor/internal/base/turn"
	"gregor/internal/base/wake"
)

const budgetBytes = 64 << 20

// These limits apply only while other fetches lack memory.
const (
	// convertWithin ends the lease of a fetch that is stuck, as on a hung disk.
	convertWithin = 30 * time.Second
	// A response must be sent within sendGrace + size/slowestBytesPerSecond.
	sendGrace             = 2 * time.Second
	slowestBytesPerSecond = 512 << 10
	// tightGrace is added while other fetches only get smaller responses, and need not wait.
	tightGrace = 10 * time.Second
	checkEvery = 100 * time.Millisecond
)

// budget counts the memory of the fetched records that are being converted or sent. A waiting fetch
// proceeds as soon as any memory is free, so that a batch above the limit can be served too.
type budget struct {
	limit int
	queue turn.Mutex    // held by the fetch that has waited longest
	freed chan struct{} // wakes the holder of queue

	mu     sync.Mutex // no other lock is taken under it
	used   int
	leases map[*lease]struct{}
}

// lease is the memory of one partition in one response. budget.mu guards bytes.
type lease struct {
	budget *budget
	client *Client
	bytes  int
}

func newBudget(limit int) *budget {
	return &budget{limit: limit, freed: make(chan struct{}, 1), leases: map[*lease]struct{}{}}
}

func (b *budget) inUse() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// isTight reports whether responses should be small.
func (b *budget) isTight() bool { return !b.reclaim(b.limit/2, tightGrace) }

// reclaim disconnects clients that are late by more than grace, until less than goal is in use. It
// reports whether that has succeeded.
func (b *budget) reclaim(goal int, grace time.Duration) bool {
	for b.inUse() >= goal {
		l := b.mostOverdue(time.Now().Add(-grace))
		if l == nil {
			return false
		}
		l.client.Disconnect()
		l.release() // its owner may hang on a disk, and never do that
	}
	return true
}

// allow gives a client the time d to release all its leases.
func (b *budget) allow(client *Client, d time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	client.due = time.Now().Add(d)
}

// take counts bytes for a client. If wait is set, it first waits until the budget has room.
func (b *budget) take(client *Client, bytes int, wait bool) (*lease, error) {
	if wait {
		if b.queue.Lock(client.Context) != nil {
			return nil, errCanceled
		}
		defer b.queue.Unlock()
		if !b.awaitRoom(client) {
			return nil, errCanceled
		}
	}
	b.allow(client, convertWithin)
	l := &lease{budget: b, client: client, bytes: bytes}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used += bytes
	b.leases[l] = struct{}{}
	return l, nil
}

// awaitRoom returns true when some of the budget is free, or false when the client has gone.
func (b *budget) awaitRoom(client *Client) bool {
	for !b.reclaim(b.limit, 0) {
		select {
		case <-b.freed:
		case <-time.After(checkEvery):
		case <-client.Context.Done():
			return false
		}
	}
	return true
}

// mostOverdue returns the lease whose time ended first, or nil if none ended before earliest.
func (b *budget) mostOverdue(earliest time.Time) (found *lease) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for l := range b.leases {
		if l.client.due.Before(earliest) {
			found = l
			earliest = l.client.due
		}
	}
	return found
}

// release ends the lease. Further calls do nothing.
func (l *lease) release() { l.resize(0) }

func (l *lease) resize(bytes int) {
	b := l.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, active := b.leases[l]; !active {
		return
	}
	b.used += bytes - l.bytes
	l.bytes = bytes
	if bytes == 0 {
		delete(b.leases, l)
	}
	wake.Up(b.freed)
}
