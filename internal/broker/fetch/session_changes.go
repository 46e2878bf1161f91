package fetch

import (
	"container/heap"

	"gregor/internal/storage/replica"
)

// Most partitions of a fetch session are idle. So each partition watches its replica, and notifies
// the session of changes. The cost of a request then depends on the number of changes, not on the
// size of the session. Between two reads a partition is in one of three states:
//
//   - Changed: the next read visits it.
//   - Unread: it has records that did not fit into a response, and no other changes. It waits in a
//     queue, the backlog.
//   - Idle: a read would return nothing new.
//
// Everything that can affect the result of a read marks the partition as changed:
//
//   - A request has a new fetch offset, or new parameters such as the isolation level.
//   - The replica changes, and calls Wake. The partition starts to watch its replica before it is
//     read, so a change during the read is not missed.
//
// A read that finds something new leaves the partition marked, until a later read confirms that
// everything was sent. So nothing is lost if a request continues to wait, exceeds its quota or
// loses its connection.
//
// Once a partition is marked, further notifications matter only to a waiting long poll. If no long
// poll is waiting, Wake stops the watch. An abandoned session therefore costs each partition at
// most two wakeups.

// markChanged schedules a partition for the next read. The caller holds s.mu.
func (s *session) markChanged(p *sessionPartition) {
	if p.isChanged || p.removed {
		return
	}
	s.backlog.remove(p)
	p.isChanged = true
	s.changed = append(s.changed, p)
}

// Wake implements [replica.Waiter].
func (p *sessionPartition) Wake(*replica.Partition) {
	s := p.session
	switch s.inbox.add(p) {
	case delivered:
		return
	case deliveredBefore:
		// The rest only stops the watch. A session that is locked is in use, and keeps it.
		if !s.mu.TryLock() {
			return
		}
	case inboxClosed:
		s.mu.Lock()
	}
	parked := s.parked
	if parked == nil {
		s.emptyInbox(false)
		if p.isChanged {
			p.watch.Stop()
		}
	}
	p.noteWake()
	ends := parked != nil && (parked.idle || p.ends(parked))
	if ends {
		s.emptyInbox(false)
	}
	s.mu.Unlock()
	if ends {
		parked.end(woken)
	}
}

// noteWake records that the partition's replica has changed. The caller holds the session's mutex.
func (p *sessionPartition) noteWake() {
	p.session.markChanged(p)
	p.throttled = false
}

// ends adds the partition's new bytes to a waiting Fetch's count for fetch.min.bytes. It reports
// whether the Fetch must be answered now. The caller holds the session's mutex.
func (p *sessionPartition) ends(parked *poll) bool {
	switch {
	case p.replica == nil || p.awaitsPosition:
		return false
	case p.session.stream != nil && parked.call.isUrgent(p, p.offsetsRead, offsetsOf(p.replica)):
		return true
	case p.throttled:
		return false
	}
	return parked.count(&p.watch, p.replica, max(p.offset, p.sentUpTo), p.maxBytes)
}

// watchReplica subscribes to the changes of the given replica, in place of the previous replica. If
// current is nil, it only unsubscribes. The caller holds the session's mutex.
func (p *sessionPartition) watchReplica(current *replica.Partition) {
	p.replica = current
	p.watch.start(current, p, p.session.isFollower())
}

// park registers a long poll with the session. It returns false if the poll must end at once.
func (s *session) park(waiting *poll) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isCurrent(waiting.call) || s.stream != nil && !s.stream.mayWait(waiting.call) {
		return false
	}
	s.emptyInbox(true)
	// Do not begin the long poll if a partition has relevant changes since this request read it.
	// The partitions in s.changed may have stopped watching their replicas, so renew each watch
	// before the check. No change can slip in after the check, because s.mu is held until the poll
	// is registered.
	for _, p := range s.changed {
		p.watchReplica(p.replica)
		if p.ends(waiting) {
			return false
		}
	}
	if s.isIdle() && waiting.call.idleWait > waiting.timeout {
		waiting.idle = true
		waiting.timeout = waiting.call.idleWait
	}
	s.parked = waiting
	return true
}

func (s *session) unpark(p *poll) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.parked == p {
		s.parked = nil
		s.emptyInbox(false)
	}
}

// backlog is a heap of the session partitions whose records did not fit into a response, in the
// order in which they are to be read. It implements [heap.Interface].
type backlog []*sessionPartition

func (b backlog) Len() int           { return len(b) }
func (b backlog) Less(i, j int) bool { return b[i].turn < b[j].turn }

func (b backlog) Swap(i, j int) {
	b[i], b[j] = b[j], b[i]
	b[i].inBacklog = i + 1
	b[j].inBacklog = j + 1
}

func (b *backlog) Push(x any) {
	p := x.(*sessionPartition)
	*b = append(*b, p)
	p.inBacklog = len(*b)
}

func (b *backlog) Pop() any {
	last := len(*b) - 1
	p := (*b)[last]
	(*b)[last] = nil
	*b = (*b)[:last]
	p.inBacklog = 0
	return p
}

// add inserts a partition, unless it is already in the backlog or is marked as changed.
func (b *backlog) add(p *sessionPartition) {
	if p.inBacklog == 0 && !p.isChanged {
		heap.Push(b, p)
	}
}

// remove removes p from the backlog, if p is in it.
func (b *backlog) remove(p *sessionPartition) {
	if p.inBacklog > 0 {
		heap.Remove(b, p.inBacklog-1)
	}
}
