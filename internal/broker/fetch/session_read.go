package fetch

import (
	"cmp"
	"slices"

	"gregor/internal/protocol/wire"
)

// minFromBacklog helps to size the reads of a fetch session. Partitions whose records did not fit
// into earlier responses wait in a backlog. A fetch first tries minFromBacklog + 2*n of them, where
// n is the number of partitions that had records in the last response.
const minFromBacklog = 16

// readSession reads the partitions of a fetch session that have changed. It also reads part of the
// backlog: the partitions whose records did not fit into earlier responses. If that does not
// satisfy the request, it reads the whole backlog, so that a request never waits while unread
// records exist.
func (c *Call) readSession() readResult {
	for wholeBacklog := false; ; wholeBacklog = true {
		unread := c.gatherChanged(wholeBacklog)
		// Authorize on every read, with the identity of the current request. So a session grants no
		// access by itself, neither after an ACL was revoked nor to another client that guesses its
		// id.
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

// gatherChanged fills c.parts with the partitions of the fetch session to read. It returns how many
// other partitions still have records that did not fit into earlier responses.
//
// It selects no partitions if the session has received a newer request. That request must read
// them, because it may have other fetch offsets or parameters.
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

// addFromSession appends a partition of the session to c.parts, and watches it. Its replica is
// looked up again: it may have been moved away and back, or deleted and created again. The caller
// holds the session's mutex.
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
	// Start watching the replica before reading it, so that no change is missed. Either this read
	// sees a change, or the watch schedules another read.
	p.watchReplica(added.replica)
}

// keepChanged runs after a fetch has read partitions of its session. It decides which of them the
// session's next fetch must read again.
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

// keep decides when a fetch session next reads a partition that it has just read:
//   - A partition that is marked as changed is part of the next read.
//   - A partition whose records did not fit into the response waits in a queue, the backlog.
//   - Any other partition is not read until it changes.
//
// The mayBeFull argument is true if earlier partitions have already put records into the response.
// If it is false, this partition did not lack space. It then stays out of the backlog even if it
// has unread records, because it would block the partitions queued behind it.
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
		// After an error, this leader may not have recorded the follower's progress. In an
		// incremental fetch, an Apache Kafka follower need not repeat its fetch offset. So handle
		// the next fetch as if the follower had sent the offset again.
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

// noteRead saves the error of a read if the client is not authorized for the partition, or if a
// read from the remote tier is pending or has failed. A long poll reuses the saved error when it
// reads again for the same request. The caller holds the session's mutex.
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
