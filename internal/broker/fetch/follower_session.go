package fetch

import (
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"
)

// followerPartition is the additional state of a partition in a follower's session.
type followerPartition struct {
	newPosition bool // the leader does not know the follower's latest position yet
	recordsSent bool // the follower got records or a diverging epoch, and has not sent a new position since
	// throttled is set if the last read returned no records, so that any readable records were held
	// back by the replication throttle. They do not end a long poll until the partition changes
	// again.
	throttled bool
}

func (s *session) isFollower() bool { return s.followerID != noFollower }

// reportAgainElsewhere makes the follower's other sessions report their positions in the given
// partitions to the leader again. It is called when a request has lowered these positions.
//
// A request on an abandoned connection may arrive after requests on the follower's next connection,
// and overwrite a newer position. The follower sends no position for a partition in which it gets
// no records, so the leader would keep the stale position. The follower would leave the ISR, and
// with too few replicas in sync no new record would ever correct that. Kafka reports all positions
// of a session with each request. Here it suffices to do so after a position was lowered, because a
// late request never raises a position: see [replica.ErrOldConnection].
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
