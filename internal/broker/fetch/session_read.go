package fetch

import (
	"cmp"
	"slices"

	"gregor/internal/protocol/wire"
)

// minFromBacklog is how many unread partitions a read visits, beyond twice as many as the last response had room for.
const minFromBacklog = 16

// readSession reads the changed partitions of the session, and the unread ones whose turn it is. A request waits only after it has read
// all of them.
func (c *Call) readSession() readResult {
	for wholeBacklog := false; ; wholeBacklog = true {
		unread := c.gatherChanged(wholeBacklog)
		c.authorize()
		c.moveUnknownLast()
		found := c.read()
		c.keepChanged(&found)
		if found.ready || unread == 0 {
			return found
		}
		closeRecords(found.answers)
	}
}

// gatherChanged selects the partitions of the session that are to be read, and returns how many it has left in the backlog.
//
// It selects none if a newer request has arrived. That one gets the changes: it may have sent other positions, or have another view.
func (c *Call) gatherChanged(wholeBacklog bool) (unread int) {
	s := c.session
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isCurrent(c) {
		c.reserveParts(0)
		c.skipped = 0
		return 0
	}
	due := len(s.backlog)
	if !wholeBacklog {
		due = min(due, 2*s.served+minFromBacklog)
	}
	for range due {
		s.markChanged(s.backlog[0])
	}
	slices.SortFunc(s.changed, func(a, b *sessionPartition) int { return cmp.Compare(a.turn, b.turn) })
	c.reserveParts(len(s.changed))
	for _, p := range s.changed {
		p.isChanged = false
		p.watch.tally.Store(nil)
		if !p.removed && !p.recordsSent {
			c.addFromSession(p)
		}
	}
	clear(s.changed)
	s.changed = s.changed[:0]
	c.skipped = len(s.partitions) - len(c.parts)
	return len(s.backlog)
}

// addFromSession appends a partition of the session to c.parts, and watches it. Its replica is looked up again: it may have been moved
// away and back, or deleted and created again. The caller holds the session's mutex.
func (c *Call) addFromSession(p *sessionPartition) {
	added := c.add(p.key, p.position, p)
	added.positions = p.positions
	if c.follower != nil {
		added.options.Replica.Again = !p.newPosition
		p.newPosition = false
	}
	if p.refusal != nil && p.refusedIn == c.requestNo {
		added.refuse(p.refusal)
	}
	p.watch.role = added.role
	p.watchReplica(added.replica)
}

// keepChanged decides which of the partitions that were read must be read again.
func (c *Call) keepChanged(found *readResult) {
	s := c.session
	s.mu.Lock()
	defer s.mu.Unlock()
	mayBeFull := false
	for i := range c.parts {
		answer := &found.answers[i]
		c.keep(&c.parts[i], answer, mayBeFull)
		mayBeFull = mayBeFull || found.ready && answer.Records != nil
	}
}

// keep is keepChanged for one partition. mayBeFull says that records of other partitions are sent before it. Without those, a lack of
// room is not the reason for an empty answer, and the partition would hold up the backlog.
func (c *Call) keep(in *part, answer *wire.FetchPartition, mayBeFull bool) {
	s := c.session
	p := in.inSession
	if s.isCurrent(c) {
		p.noteRead(in, c.requestNo)
		p.throttled = s.isFollower() && answer.Records == nil && !p.isChanged
	}
	switch {
	case p.removed:
	case s.isFollower() && answer.ErrorCode != 0:
		// The leader may not have taken the position, and a follower of Apache Kafka need not send it again.
		p.newPosition = true
		s.markChanged(p)
	case p.hasChanges(answer) || in.awaitsTier:
		s.markChanged(p)
	case !in.replica.IsReadable(&in.options):
	case mayBeFull:
		s.backlog.add(p)
	default:
		s.markChanged(p)
	}
}

// noteRead stores what a read means for the rest of its request. The caller holds the session's mutex.
func (p *sessionPartition) noteRead(in *part, requestNo int) {
	p.watch.awaitsTier = in.awaitsTier
	p.refusal = nil
	if in.denied() || in.awaitsTier {
		p.refusal = in.err
		p.refusedIn = requestNo
	}
	if in.denied() {
		p.watchReplica(nil)
	}
}
