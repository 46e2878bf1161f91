package fetch

import (
	"sync/atomic"

	"gregor/internal/replica"
)

// role is the state of a replica whose change ends a long poll.
type role struct {
	leader, epoch int32
	hasLog        bool
}

func roleOf(partition *replica.Partition) role {
	leader, epoch := partition.Leader()
	return role{leader: leader, epoch: epoch, hasLog: partition.Log() != nil}
}

// watch is what a long poll knows about one of its partitions.
type watch struct {
	replica.Watch
	counted    atomic.Int64 // its share of poll.available
	role       role         // before the last read
	awaitsTier bool         // the log has the records, but they cannot be read yet
}

// start has a partition report its changes, unless it does so already.
func (w *watch) start(partition *replica.Partition, waiter replica.Waiter, follower bool) {
	switch {
	case partition == nil: // it is unknown
		w.Stop()
	case follower:
		partition.AddFollower(&w.Watch, waiter)
	default:
		partition.AddWaiter(&w.Watch, waiter)
	}
}

// count looks at a partition that may have changed, and reports whether the poll must end. New offsets without records do not end it:
// they are sent with the next response.
func (p *poll) count(w *watch, partition *replica.Partition, offset int64, maxBytes int32) (ends bool) {
	if roleOf(partition) != w.role {
		return true
	}
	if w.awaitsTier {
		return false
	}
	available := p.estimate(partition, offset, maxBytes)
	for { // of two wakes that race, the one that has seen more counts
		counted := w.counted.Load()
		if available <= counted {
			return false
		}
		if w.counted.CompareAndSwap(counted, available) {
			return p.available.Add(available-counted) >= p.minBytes
		}
	}
}

// estimate returns how many bytes a read would return. If one byte ends the poll, it returns 0 or 1, which is cheaper.
func (p *poll) estimate(partition *replica.Partition, offset int64, maxBytes int32) int64 {
	c := p.call
	options := replica.ReadOptions{Offset: offset, Committed: c.committed, Client: c.client, Replica: c.follower}
	switch {
	case !partition.IsReadable(&options):
		return 0
	case p.minBytes <= 1:
		return 1
	}
	return max(min(partition.Available(&options), int64(maxBytes)), 1)
}

// partWaiter waits on one partition of a request without a session. A Wake may still come when the request has ended, so it has its own
// copy of what it needs from the part.
type partWaiter struct {
	watch
	poll     *poll
	offset   int64
	maxBytes int32
}

// watchParts has each partition report its changes. Then it looks at the partition, so that it does not miss records that have arrived
// since the read.
func (p *poll) watchParts() {
	c := p.call
	p.waiters = make([]partWaiter, len(c.parts))
	for i := range c.parts {
		in := &c.parts[i]
		if in.replica == nil {
			continue
		}
		w := &p.waiters[i]
		w.poll = p
		w.offset = in.options.Offset
		w.maxBytes = int32(in.options.MaxBytes)
		w.role = in.role
		w.awaitsTier = in.awaitsTier
		w.start(in.replica, w, c.follower != nil)
		w.Wake(in.replica)
	}
}

// Wake implements [replica.Waiter].
func (w *partWaiter) Wake(partition *replica.Partition) {
	if w.poll.count(&w.watch, partition, w.offset, w.maxBytes) {
		w.poll.end(woken)
	}
}
