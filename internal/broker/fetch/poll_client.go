package fetch

import (
	"time"

	"gregor/internal/log"
	"gregor/internal/replica"
)

// clientPoll is a long poll that waits on all partitions of a request with one deadline. The first of these events ends it: enough
// bytes, a change of leader, the arrival of remote records, the deadline, or the end of the connection. A request that waits for the
// remote tier may go on with another poll.
type clientPoll struct {
	poll
	call       *Call
	waiters    []partWaiter // one for each of call.parts
	minBytes   int64
	available  int64 // the readable bytes of all partitions; guarded by mu
	timeout    time.Duration
	stopNotify []func() bool // one for each download that it waits for
}

// partWaiter waits on one partition. A Wake may still come when the poll has ended, so it uses nothing of part that a read changes.
type partWaiter struct {
	poll       *clientPoll
	part       *part
	available  int64 // guarded by poll.mu
	leader     int32
	epoch      int32
	awaitsTier bool // the log has the records, but they cannot be read yet
}

// wait starts a long poll.
func (c *Call) wait(timeout time.Duration, minBytes int64, pending []log.Pending) {
	c.request.Release()
	p := &clientPoll{call: c, waiters: make([]partWaiter, len(c.parts)), minBytes: minBytes, timeout: timeout}
	for i := range p.waiters {
		w := &p.waiters[i]
		w.poll = p
		w.part = &c.parts[i]
		w.register()
	}
	for _, download := range pending {
		p.stopNotify = append(p.stopNotify, download.Notify(func() { p.end(downloaded) }))
	}
	c.request.OnEnd(func() { p.end(closed) }, func() { p.end(draining) })
	timer := c.service.AfterFunc(timeout, func() { p.end(timedOut) })
	if p.start(timer) {
		c.resume(p)
	}
}

// register has the partition report its changes. Then it looks at the partition, so that it does not miss records that have arrived
// since the read.
func (w *partWaiter) register() {
	partition := w.part.replica
	if partition == nil { // an unknown partition
		return
	}
	w.leader, w.epoch = partition.Leader()
	w.awaitsTier = w.part.awaitsTier
	if w.poll.call.follower != nil {
		partition.AddFollower(w)
	} else {
		partition.AddWaiter(w)
	}
	w.Wake(partition)
}

func (w *partWaiter) unregister() {
	partition := w.part.replica
	switch {
	case partition == nil:
	case w.poll.call.follower != nil:
		partition.RemoveFollower(w)
	default:
		partition.RemoveWaiter(w)
	}
}

// Wake implements [replica.Waiter].
func (w *partWaiter) Wake(partition *replica.Partition) {
	available := w.estimate(partition)
	leader, epoch := partition.Leader()
	moved := leader != w.leader || epoch != w.epoch

	p := w.poll
	p.mu.Lock()
	p.available += available - w.available
	w.available = available
	enough := p.available >= p.minBytes
	p.mu.Unlock()
	if moved || enough {
		p.end(woken)
	}
}

// estimate returns how many bytes a read would return. If one byte ends the poll, it returns 0 or 1, which is cheaper.
func (w *partWaiter) estimate(partition *replica.Partition) int64 {
	if w.awaitsTier {
		return 0
	}
	options := &w.part.options
	available := int64(0)
	if w.poll.minBytes > 1 {
		available = min(partition.Available(options), int64(options.MaxBytes))
	}
	if available == 0 && partition.IsReadable(options) {
		return 1
	}
	return available
}

func (p *clientPoll) end(why ending) {
	if p.finish(why) {
		p.call.resume(p)
	}
}

// Run implements [Task]. It reads the partitions again, and answers unless remote records are still missing.
func (p *clientPoll) Run() {
	for i := range p.waiters {
		p.waiters[i].unregister()
	}
	for _, stop := range p.stopNotify {
		stop()
	}
	c := p.call
	if p.ending == closed {
		c.request.Drop()
		return
	}
	c.request.AllowBlocking()
	c.markReread()
	found := c.read()
	if p.ending == timedOut {
		c.waited += p.timeout
	}
	mayGoOn := p.ending == timedOut || p.ending == downloaded
	if mayGoOn && !found.ready && found.awaitsTier() {
		c.waitForTier(&found)
		return
	}
	c.reply(found.answers)
}

// markReread marks the partitions as read before, so that the leader does not count a follower's position twice.
func (c *Call) markReread() {
	for i := range c.parts {
		if follower := c.parts[i].options.Replica; follower != nil {
			follower.Again = true
		}
	}
}
