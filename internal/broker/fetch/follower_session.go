package fetch

import (
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"
)

// followerPartition is the additional state of a partition in a follower's session.
type followerPartition struct {
	newPosition bool // the leader does not know the follower's latest position yet
	recordsSent bool // the follower got records or a diverging epoch, and has not sent a new position since
	// throttled is set if the last read returned no records. If the log has records for the
	// follower nonetheless, the replication throttle has held them back. Such records do not end a
	// long poll until the partition changes again.
	throttled bool
}

func (s *session) isFollower() bool { return s.followerID != noFollower }

// reportAgainElsewhere is called when a fetch has lowered the offsets that the leader has recorded
// for a follower. It makes the follower's other fetch sessions record their offsets for these
// partitions again. That prevents the following:
//
//  1. A delayed fetch arrives on a connection that the follower has abandoned, and overwrites a
//     newer offset.
//  2. The follower does not resend its offset, because it gets no new records.
//  3. It seems to lag, and leaves the ISR.
//  4. With too few replicas in sync, no new record ever arrives to correct that.
//
// Kafka records all offsets of a session with every fetch. Here it is enough to do so after an
// offset was lowered, because a delayed fetch may never raise one ([replica.ErrOldConnection]).
func (c *Call) reportAgainElsewhere(keys []ident.PartitionKey) {
	for _, s := range c.service.sessions.ofFollower(c.follower.ID) {
		if s == c.session {
			continue
		}
		s.mu.Lock()
		for _, key := range keys {
			if p := s.partitions[key]; p != nil {
				p.newPosition = true
				s.markChanged(p)
			}
		}
		parked := s.parked
		s.mu.Unlock()
		if parked != nil && parked.idle {
			parked.end(woken)
		}
	}
}

// dropSuperseded ends a request, with its session and its connection, because the follower has gone
// on to a newer connection.
func (c *Call) dropSuperseded(answers []wire.FetchPartition) {
	closeRecords(answers)
	c.releaseParts()
	if c.session != nil {
		c.service.sessions.drop(c.session.id)
	}
	c.request.DropConn("the follower fetches on a newer connection")
}
