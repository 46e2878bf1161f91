package fetch

import (
	"sync/atomic"

	"gregor/internal/storage/replica"
)

// role contains a replica's leader and leader epoch, and whether the replica has a log. A change of
// any of them ends a long poll.
type role struct {
	leader, epoch int32
	hasLog        bool
}

func roleOf(partition *replica.Partition) role {
	leader, epoch := partition.Leader()
	return role{leader: leader, epoch: epoch, hasLog: partition.Log() != nil}
}

// watch subscribes a long poll to the changes of one partition, and stores the state needed to
// decide whether a change ends the poll.
type watch struct {
	replica.Watch
	// counts bytes towards min.bytes; nil until a poll with min.bytes > 1 finds records
	tally      atomic.Pointer[tally]
	role       role // the replica's leader and epoch before the last read
	awaitsTier bool // the requested records are in the remote tier, and cannot be read yet
}

// start registers waiter for the changes of a partition, unless it is already registered.
func (w *watch) start(partition *replica.Partition, waiter replica.Waiter, follower bool) {
	switch {
	case partition == nil: // the partition is unknown or denied
		w.Stop()
	case follower:
		partition.AddFollower(&w.Watch, waiter)
	default:
		partition.AddWaiter(&w.Watch, waiter)
	}
}

// count adds a partition's readable bytes to the total for min.bytes, and reports whether the long
// poll must end. A new high watermark or log start offset alone does not end the poll, unless it
// makes records readable.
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
		return c.follower == nil || !partition.Throttles(c.follower.ID)
	}
	if old := w.tally.Load(); old == nil || old.poll != p {
		w.tally.CompareAndSwap(old, &tally{poll: p, partition: partition, options: options})
	}
	return w.tally.Load().update()
}

// partWaiter waits for records in one partition, for a Fetch without a session. It has its own copy
// of offset and maxBytes, because Wake may be called after the request has ended and its memory was
// reused.
type partWaiter struct {
	watch
	poll     *poll
	offset   int64
	maxBytes int32
}

// watchParts registers the poll with each partition of a request that has no session.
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
		// Check the partition once more, now that it is watched. Records that arrived just before
		// w.start caused no wakeup, and would otherwise wait until the timeout.
		w.Wake(in.replica)
	}
}

// Wake implements [replica.Waiter].
func (w *partWaiter) Wake(partition *replica.Partition) {
	if w.poll.count(&w.watch, partition, w.offset, w.maxBytes) {
		w.poll.end(woken)
	}
}
