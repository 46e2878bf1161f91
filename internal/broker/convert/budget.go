package convert

import (
	"sync"
	"time"

	"gregor/internal/base/turn"
	"gregor/internal/base/wake"
)

const budgetBytes = 64 << 20

// These limits apply only while a fetch waits for the budget.
const (
	// convertWithin ends the lease of a fetch that is stuck, as on a hung disk.
	convertWithin = 30 * time.Second
	// A response must be sent within sendGrace + size/slowestBytesPerSecond.
	sendGrace             = 2 * time.Second
	slowestBytesPerSecond = 512 << 10
	checkEvery            = 100 * time.Millisecond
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

// lease is the memory of one partition in one response. budget.mu guards bytes and due.
type lease struct {
	budget     *budget
	disconnect func()
	bytes      int
	due        time.Time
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
func (b *budget) isTight() bool { return b.inUse() >= b.limit/2 }

// take counts bytes for a client. If wait is set, it first waits until the budget has room.
func (b *budget) take(client *Client, bytes int, wait bool) (*lease, error) {
	if wait {
		if b.queue.Lock(client.Context) != nil {
			return nil, errDisconnected
		}
		defer b.queue.Unlock()
		if !b.awaitRoom(client) {
			return nil, errDisconnected
		}
	}
	l := &lease{budget: b, disconnect: client.Disconnect, bytes: bytes, due: time.Now().Add(convertWithin)}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used += bytes
	b.leases[l] = struct{}{}
	return l, nil
}

// awaitRoom returns true when some of the budget is free, or false when the client has gone.
func (b *budget) awaitRoom(client *Client) bool {
	for b.inUse() >= b.limit {
		if l := b.mostOverdue(); l != nil {
			l.disconnect()
			l.release() // its owner may hang on a disk, and never do that
			continue
		}
		select {
		case <-b.freed:
		case <-time.After(checkEvery):
		case <-client.Context.Done():
			return false
		}
	}
	return true
}

// mostOverdue returns the lease whose time ended first, or nil if all are in time.
func (b *budget) mostOverdue() (found *lease) {
	b.mu.Lock()
	defer b.mu.Unlock()
	earliest := time.Now()
	for l := range b.leases {
		if l.due.Before(earliest) {
			found = l
			earliest = l.due
		}
	}
	return found
}

// startSending replaces the estimate with the size of the result, and starts the client's time to
// read it. ahead is the size of the response's other records.
func (l *lease) startSending(bytes, ahead int) {
	l.set(bytes, time.Now().Add(sendGrace+time.Duration(bytes+ahead)*time.Second/slowestBytesPerSecond))
}

// release ends the lease. Further calls do nothing.
func (l *lease) release() { l.set(0, time.Time{}) }

func (l *lease) set(bytes int, due time.Time) {
	b := l.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, active := b.leases[l]; !active {
		return
	}
	b.used += bytes - l.bytes
	l.bytes = bytes
	l.due = due
	if bytes == 0 {
		delete(b.leases, l)
	}
	wake.Up(b.freed)
}
