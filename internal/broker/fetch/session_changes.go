package fetch

import (
	"container/heap"

	"gregor/internal/storage/replica"
)

// Most partitions of a session are idle. So the partitions report changes to the session, and the cost of a request depends on the
// number of changes, not on the size of the session. Between two reads a partition is in one of three states:
//
//   - Changed: the next read visits it.
//   - Unread: it has records for which a response had no room, and no other changes. It waits for its turn in the backlog.
//   - Idle: a read would tell the sender nothing.
//
// A partition leaves the first state only by a read, and is watched from before that read. The result of a read depends on the replica,
// the position and the sender's view. The replica wakes the session, and the other two arrive with a request, so each of them marks the
// partition as changed. A read that finds changes marks it again, and only a later one finds that they were sent. So nothing is lost if a
// request goes on waiting, exceeds its quota or loses its connection.
//
// A changed partition needs its watch only while a long poll waits. At other times it gives the watch up when it is woken, so a session
// that its client has abandoned costs each partition at most two wakes.

// markChanged has the next read visit a partition. The caller holds s.mu.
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
	s.mu.Lock()
	parked := s.parked
	if parked == nil && p.isChanged {
		p.watch.Stop()
	}
	s.markChanged(p)
	p.throttled = false
	ends := parked != nil && (parked.idle || p.ends(parked))
	s.mu.Unlock()
	if ends {
		parked.end(woken)
	}
}

// ends counts a changed partition for a long poll, and reports whether that must end. The caller holds the session's mutex.
func (p *sessionPartition) ends(parked *poll) bool {
	if p.replica == nil || p.recordsSent || p.throttled {
		return false
	}
	return parked.count(&p.watch, p.replica, p.offset, p.maxBytes)
}

// watchReplica replaces the replica that is watched; nil: none. The caller holds the session's mutex.
func (p *sessionPartition) watchReplica(current *replica.Partition) {
	p.replica = current
	p.watch.start(current, p, p.session.isFollower())
}

// park lets a long poll wait. It returns false if the poll must end at once.
func (s *session) park(waiting *poll) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isCurrent(waiting.call) {
		return false
	}
	for _, p := range s.changed {
		p.watchReplica(p.replica)
		if p.ends(waiting) {
			return false
		}
	}
	if len(s.changed) == 0 && waiting.call.idleWait > waiting.timeout {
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
	}
}

// backlog holds the unread partitions of a session by their turns. It implements [heap.Interface].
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

// add adds a partition, unless it is there or has changed.
func (b *backlog) add(p *sessionPartition) {
	if p.inBacklog == 0 && !p.isChanged {
		heap.Push(b, p)
	}
}

// remove removes a partition if it is there.
func (b *backlog) remove(p *sessionPartition) {
	if p.inBacklog > 0 {
		heap.Remove(b, p.inBacklog-1)
	}
}
