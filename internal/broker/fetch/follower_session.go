package fetch

import "gregor/internal/protocol/wire"

// followerPartition is the additional state of a partition in a follower's session.
type followerPartition struct {
	newPosition bool // the leader does not know the follower's latest position yet
	recordsSent bool // the follower got records or a diverging epoch, and has not sent a new position since
	throttled   bool // if it has records, a throttle has held them back; they end no long poll until the partition changes again
}

func (s *session) isFollower() bool { return s.followerID != noFollower }

// reportAgainElsewhere has the other sessions of the follower report their positions in some partitions again.
//
// A request on a connection that the follower has given up may arrive after those of its next connection, and replace a newer position
// with an old one. The follower sends no position for a partition in which it gets no records, so the leader would keep the old one: the
// follower would leave the ISR, and with too few replicas in sync no record would ever come. Kafka reports all positions of a session
// with each request. Here it is enough to do so when one was lowered. A late request raises none: see replica.ErrOldConnection.
func (c *Call) reportAgainElsewhere(keys []partitionKey) {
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

// dropSuperseded ends a request, with its session and its connection, because the follower has gone on to a newer connection.
func (c *Call) dropSuperseded(answers []wire.FetchPartition) {
	closeRecords(answers)
	c.releaseParts()
	if c.session != nil {
		c.service.sessions.drop(c.session.id)
	}
	c.request.DropConn("the follower fetches on a newer connection")
}
