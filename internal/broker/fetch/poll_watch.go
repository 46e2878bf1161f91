package fetch

import (
	"sync/atomic"

	"gregor/internal/storage/replica"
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
	tally      atomic.Pointer[tally] // nil until a poll for more than one byte finds records
	role       role                  // before the last read
	awaitsTier bool                  // the log has the records, but they cannot be read yet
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
	c := p.call
	options := replica.ReadOptions{Offset: offset, MaxBytes: int(maxBytes), Committed: c.committed, Client: c.client, Replica: c.follower}
	switch {
	case !partition.IsReadable(&options):
		return !partition.CanWait(&options)
	case p.minBytes <= 1:
		return true
	}
	if old := w.tally.Load(); old == nil || old.poll != p {
		w.tally.CompareAndSwap(old, &tally{poll: p, partition: partition, options: options})
	}
	return w.tally.Load().update()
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
