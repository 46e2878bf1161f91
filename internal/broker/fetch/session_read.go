package fetch

import (
	"cmp"
	"slices"

	"gregor/internal/protocol/fetchstream"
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
		// Check the ACLs on every read, for the principal of the current request. Otherwise a
		// client could keep reading after its ACL was revoked, or could read by guessing the id of
		// another client's session.
		c.authorize()
		c.moveUnknownLast()
		found := c.read()
		c.keepChanged(&found)
		if found.ready || unread == 0 {
			return found
		}
		c.discard(found.answers)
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
	if s.stream != nil {
		s.stream.mustRead = false
		s.retryHeldBack()
		// The follower may have registered again since it sent this request.
		c.follower.BrokerEpoch = s.view.brokerEpoch
	}
	s.emptyInbox(s.parked != nil)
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
		if !p.removed && !p.awaitsPosition {
			c.addFromSession(p)
		}
	}
	clear(s.changed)
	s.changed = s.changed[:0]
	c.skipped = len(s.partitions) - len(c.parts)
	return len(s.backlog)
}

// addFromSession adds a partition of the fetch session to the next read, and watches it for
// changes. It looks up the replica each time, because a reassignment or a recreated topic may have
// replaced it. The caller holds the session's mutex.
func (c *Call) addFromSession(p *sessionPartition) {
	added := c.add(p.key, p.position, p)
	added.positions = p.positions
	switch {
	case c.isInStream():
		added.options.Replica.Again = true
		added.options.Replica.SentUpTo = p.sentUpTo
		p.offsetsRead = offsetsOf(added.replica)
	case c.follower != nil:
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
	s.emptyInbox(s.parked != nil)
	mayBeFull := false
	isUrgent := false
	for i := range c.parts {
		answer := &found.answers[i]
		c.keep(&c.parts[i], answer, mayBeFull)
		mayBeFull = mayBeFull || found.ready && answer.Records != nil
		isUrgent = isUrgent || s.stream != nil && c.hasUrgentOffsets(c.parts[i].inSession, answer)
	}
	found.ready = found.ready || isUrgent
}

// hasUrgentOffsets reports whether a stream must send an answer even if it has no records. The
// caller holds the session's mutex.
func (c *Call) hasUrgentOffsets(p *sessionPartition, answer *wire.FetchPartition) bool {
	if p.mode == fetchstream.Step {
		return false // The follower may react to each answer with a new position, even without records.
	}
	sent := logOffsets{p.logStartOffset, p.highWatermark}
	return !p.offsetsSent || c.isUrgent(p, sent, logOffsets{answer.LogStartOffset, answer.HighWatermark})
}

// keep decides when a fetch session next reads a partition that it has just read:
//   - A partition that is marked as changed is part of the next read.
//   - A partition whose records did not fit into the response waits in a queue, the backlog.
//   - Any other partition is not read until it changes.
//
// mayBeFull is true if earlier partitions have put records into the response. A partition that
// returns none of its records despite having room is marked as changed. In the backlog, it would
// block the partitions behind it.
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
		// The partition's fetch has failed, so this leader may not have recorded the follower's
		// offset. An Apache Kafka follower may omit an unchanged offset from its next incremental
		// fetch. So treat that fetch as if it repeated the offset.
		s.reportAgain(p)
		s.markChanged(p)
	case p.hasChanges(answer) || in.awaitsTier:
		s.markChanged(p)
	case !in.replica.IsReadable(&in.options):
	case mayBeFull:
		s.backlog.add(p)
	case p.throttled && s.stream != nil:
		s.holdBack(p)
	default:
		s.markChanged(p)
	}
}

// noteRead saves a partition's read error, so that a long poll can reuse it when it wakes up. It
// does so in two cases:
//   - The client is not authorized for the partition.
//   - A read from the remote store is pending or has failed.
//
// The caller holds the session's mutex.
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
