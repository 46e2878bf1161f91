package replica

import (
	"slices"
	"sync"
)

// Waiter is a long poll or a fetch session. Wake is called after every change that can alter the
// result of a Read that returned neither records nor an error. That includes changes of the high
// watermark, the last stable offset, the log start, the role and the preferred read replica.
// Sessions rely on this, and do not read an idle partition again until it wakes them.
//
// Wake runs on the goroutine that made the change, with no lock of the leader or the log held. It
// must not block, and must leave any reading to another goroutine.
type Waiter interface{ Wake(p *Partition) }

// Watch is the registration of a Waiter with one partition. The waiter provides its memory, so that
// waiting allocates nothing. It must not be copied until it is stopped, and only one goroutine at a
// time may use it.
type Watch struct {
	partition *Partition // partition is nil while the Watch is not registered.
	waiter    Waiter
	next      *Watch
	from      **Watch // the link that points to this Watch: the list head, or the previous Watch.next
}

// waiters holds the linked lists of Waiters that are registered with one partition.
type waiters struct {
	mu      sync.Mutex // also guards Watch.next and Watch.from
	count   int
	clients *Watch
	// followers are also woken by appends that are not committed yet.
	followers *Watch
	// onCommitted notifies a coordinator of each new high watermark.
	onCommitted func(highWatermark int64)
}

// AddWaiter registers w until watch is stopped or reused for another partition. The caller must
// check the partition again after registering, so that it misses no change.
func (p *Partition) AddWaiter(watch *Watch, w Waiter) { watch.start(p, &p.waiters.clients, w) }

// AddFollower is like AddWaiter, but every append also wakes w.
func (p *Partition) AddFollower(watch *Watch, w Waiter) { watch.start(p, &p.waiters.followers, w) }

func (w *Watch) start(p *Partition, list **Watch, waiter Waiter) {
	if w.partition == p {
		return
	}
	w.Stop()
	p.waiters.mu.Lock()
	defer p.waiters.mu.Unlock()
	*w = Watch{partition: p, waiter: waiter, next: *list, from: list}
	if w.next != nil {
		w.next.from = &w.next
	}
	*list = w
	p.waiters.count++
}

// Stop unregisters the Waiter, if it is registered. A concurrent change of the partition may still
// call Wake after Stop has returned.
func (w *Watch) Stop() {
	p := w.partition
	if p == nil {
		return
	}
	p.waiters.mu.Lock()
	defer p.waiters.mu.Unlock()
	*w.from = w.next
	if w.next != nil {
		w.next.from = w.from
	}
	*w = Watch{}
	p.waiters.count--
}

// Waiters returns the number of long polls and fetch sessions that are registered with the
// partition.
func (p *Partition) Waiters() int {
	p.waiters.mu.Lock()
	defer p.waiters.mu.Unlock()
	return p.waiters.count
}

// appended wakes the waiting followers after an append that has not moved the high watermark.
func (p *Partition) appended() { p.wake(&p.waiters.followers) }

// wakeClients wakes the waiters that are not followers.
func (p *Partition) wakeClients() { p.wake(&p.waiters.clients) }

// wakeAll wakes clients and followers.
func (p *Partition) wakeAll() {
	p.wake(&p.waiters.clients)
	p.wake(&p.waiters.followers)
}

// advanced is called after the high watermark has risen. It wakes all waiters, and notifies the
// coordinator that stores its state in this partition, if there is one.
func (p *Partition) advanced() {
	p.waiters.mu.Lock()
	f := p.waiters.onCommitted
	p.waiters.mu.Unlock()
	if f != nil {
		// Notify the coordinator only while this replica is the leader. On a follower, the new
		// leader may have replaced the coordinator's records, so the high watermark does not prove
		// that they are committed.
		if ld := p.role.Load().leader; ld != nil {
			f(ld.highWatermark())
		}
	}
	p.wakeAll()
}

// wake calls the waiters of a list, the oldest first.
func (p *Partition) wake(list **Watch) {
	var buf [16]Waiter
	found := buf[:0]
	p.waiters.mu.Lock()
	for w := *list; w != nil; w = w.next {
		found = append(found, w.waiter)
	}
	p.waiters.mu.Unlock()
	for _, w := range slices.Backward(found) {
		w.Wake(p)
	}
}
