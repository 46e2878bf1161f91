package replica

import (
	"slices"
	"sync"
)

// Waiter is a long poll or a fetch session. Wake is called after every change that can give another result to a Read that has found
// neither records nor an error: of the high watermark, the last stable offset, the log start, the role, or the replica that a client
// should read from. Sessions rely on that: they do not read such a partition again until it wakes them.
//
// Wake runs on the goroutine that made the change, with no lock of the leader or the log held. It must return soon and must not read:
// it starts a goroutine for that.
type Waiter interface{ Wake(p *Partition) }

// Watch is the registration of a Waiter with one partition. The waiter provides its memory, so that waiting allocates nothing. It must
// not be copied until it is stopped, and only one goroutine at a time may use it.
type Watch struct {
	partition *Partition // nil: it is not registered
	waiter    Waiter
	next      *Watch
	from      **Watch // the pointer that leads here
}

// waiters are those who wait for changes of one partition.
type waiters struct {
	mu      sync.Mutex // also guards the links of the watches
	count   int
	clients *Watch
	// followers wait for the log's end too.
	followers *Watch
	// onCommitted tells a coordinator the high watermark, also if nobody fetches.
	onCommitted func(highWatermark int64)
}

// AddWaiter registers w until watch is stopped, or is used for another partition. The caller must check the partition again after that,
// to miss no change.
func (p *Partition) AddWaiter(watch *Watch, w Waiter) { watch.start(p, &p.waiters.clients, w) }

// AddFollower is AddWaiter for a follower, which every append wakes too.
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

// Stop ends the registration, if there is one. A Wake that is under way may still come.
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

// Waiters is the number of waiters.
func (p *Partition) Waiters() int {
	p.waiters.mu.Lock()
	defer p.waiters.mu.Unlock()
	return p.waiters.count
}

// appended wakes the followers: there are new records, though not committed.
func (p *Partition) appended() { p.wake(&p.waiters.followers) }

// wakeClients wakes the waiters that are not followers.
func (p *Partition) wakeClients() { p.wake(&p.waiters.clients) }

// wakeAll wakes clients and followers.
func (p *Partition) wakeAll() {
	p.wake(&p.waiters.clients)
	p.wake(&p.waiters.followers)
}

// advanced tells the coordinator the high watermark, and wakes all waiters.
func (p *Partition) advanced() {
	p.waiters.mu.Lock()
	f := p.waiters.onCommitted
	p.waiters.mu.Unlock()
	if f != nil {
		if ld := p.role.Load().leader; ld != nil { // a follower's high watermark says nothing about this coordinator's appends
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
