package fetch

import (
	"time"

	"gregor/internal/replica"
)

// A follower fetches all partitions that this broker leads in one session, which lasts as long as its connection. Most
// partitions are idle. So the partitions report changes to the session, and the cost of a request depends on the number
// of changes, not on the size of the session.

// maxSessionIdle is how long a follower's session is kept without requests. The follower can create another one.
const maxSessionIdle = time.Minute

// followerSession is the additional state of a follower's session. session.mu guards all fields but the first two.
type followerSession struct {
	service     *Service // nil: a client's session
	followerID  int32
	brokerEpoch int64 // the follower's broker epoch in its last request
	changed     []*sessionPartition
	parked      *followerPoll // the waiting long poll; nil if there is none
	woken       bool          // since the last read, something happened that ends a long poll
	requestNo   int           // the number of the last request
	lastAsked   time.Time
}

// followerPartition is the additional state of a partition in a follower's session.
type followerPartition struct {
	session     *session // nil: a client's session
	replica     *replica.Partition
	isChanged   bool  // it is in the session's list of changed partitions
	newPosition bool  // the leader does not know the follower's latest position yet
	recordsSent bool  // the follower got records or a diverging epoch, and has not sent a new position since
	positions   int32 // the number of positions that the follower sent: it ignores an answer to an older one
	requestNo   int   // the number of the request that sent the last position: an older request must not answer it
}

func (s *session) isFollower() bool { return s.service != nil }

// follow makes a new session a follower's.
func (s *session) follow(service *Service, followerID int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.service = service
	s.followerID = followerID
	s.lastAsked = service.Now()
	for p := s.ring.next; p != &s.ring; p = p.next {
		s.watch(p)
	}
}

// watch subscribes the session to a partition's changes. The next request reads what came before. The caller holds s.mu.
func (s *session) watch(p *sessionPartition) {
	p.session = s
	s.watchCurrent(p)
	s.markChanged(p)
}

// watchCurrent looks the partition up again. It may have been moved away and back, or deleted and created again. The caller holds s.mu.
func (s *session) watchCurrent(p *sessionPartition) {
	current, err := s.service.partition(s.byID, p.key)
	if err != nil {
		current = nil
	}
	if current == p.replica {
		return
	}
	p.unwatch()
	p.replica = current
	if current != nil {
		current.AddFollower(p)
	}
}

func (p *sessionPartition) unwatch() {
	if p.replica != nil {
		p.replica.RemoveFollower(p)
		p.replica = nil
	}
}

// close unsubscribes the session from its partitions.
func (s *session) close() {
	if !s.isFollower() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.partitions {
		p.unwatch()
	}
	clear(s.partitions)
}

// markChanged adds a partition to the list of changed ones. The caller holds s.mu.
func (s *session) markChanged(p *sessionPartition) {
	if !p.isChanged {
		p.isChanged = true
		s.changed = append(s.changed, p)
	}
}

// noteNewPosition has the current request answer the position that it has sent. The caller holds s.mu.
func (s *session) noteNewPosition(p *sessionPartition) {
	p.newPosition = true
	p.recordsSent = false
	p.positions++
	p.requestNo = s.requestNo
	if p.session == nil {
		s.watch(p)
	} else {
		s.markChanged(p)
	}
}

// checkBrokerEpoch checks the follower's broker epoch. If it has changed, the broker was unregistered or disconnected and
// has registered again, while its connection and session stayed open. Positions with the old epoch cannot add it to an
// ISR (KIP-903), and it sends no new positions for idle partitions. So the leader must get all positions again. The
// caller holds s.mu.
func (s *session) checkBrokerEpoch(follower *replica.ReplicaRead) {
	if !s.isFollower() || follower == nil || s.brokerEpoch == follower.BrokerEpoch {
		return
	}
	s.brokerEpoch = follower.BrokerEpoch
	for p := s.ring.next; p != &s.ring; p = p.next {
		p.newPosition = true
		p.requestNo = s.requestNo // an older request has the old epoch, so it must not report the positions
		s.markChanged(p)
	}
}

// reportAgainElsewhere has the other sessions of the follower report their positions in some partitions again.
//
// A request on a connection that the follower has given up may arrive after those of its next connection, and replace a newer position
// with an old one. The follower sends no position for a partition in which it gets no records, so the leader would keep the old one: the
// follower would leave the ISR, and with too few replicas in sync no record would ever come. Kafka reports all positions of a session
// with each request. Here it is enough to do so when one was lowered.
func (c *Call) reportAgainElsewhere(keys []partitionKey) {
	for _, s := range c.service.sessions.all() {
		if s == c.session || !s.isFollower() || s.followerID != c.follower.ID {
			continue
		}
		s.mu.Lock()
		for _, key := range keys {
			if p := s.partitions[key]; p != nil {
				p.newPosition = true
				s.markChanged(p)
			}
		}
		s.mu.Unlock()
	}
}

// Wake implements [replica.Waiter]. It is called for new records, a higher high watermark, or a new leader.
func (p *sessionPartition) Wake(partition *replica.Partition) {
	s := p.session
	s.mu.Lock()
	if !s.has(p) {
		s.mu.Unlock()
		return
	}
	s.markChanged(p)
	endsPoll := p.endsPoll(partition)
	if endsPoll {
		s.woken = true
	}
	parked := s.parked
	idle := parked == nil && s.service.Now().Sub(s.lastAsked) > maxSessionIdle
	s.mu.Unlock()
	switch {
	case parked != nil && endsPoll:
		parked.end(woken)
	case idle:
		s.service.Start(func() { s.service.sessions.drop(s.id) })
	}
}

// endsPoll reports whether a partition's change ends a long poll: new records or a new leader do. A higher high watermark
// is sent with the next response. The caller holds the session's mutex.
func (p *sessionPartition) endsPoll(partition *replica.Partition) bool {
	if p.recordsSent {
		return false
	}
	_, epoch := partition.Leader()
	if epoch != p.leaderEpoch {
		return true
	}
	return partition.IsReadable(&replica.ReadOptions{Offset: p.offset, Replica: &anyFollower})
}

// anyFollower makes a read that of a follower, whichever it is. It is never changed.
var anyFollower = replica.ReplicaRead{Again: true}

// endPrevious ends the long poll of the previous request, if there is one. It returns the number of the new request.
func (s *session) endPrevious() (requestNo int) {
	s.mu.Lock()
	parked := s.parked
	s.parked = nil
	requestNo = s.requestNo
	s.mu.Unlock()
	if parked != nil {
		parked.end(superseded)
	}
	return requestNo
}

// park lets a long poll wait. It returns false if there were changes since the last read.
func (s *session) park(p *followerPoll) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.woken {
		return false
	}
	s.parked = p
	return true
}

func (s *session) unpark(p *followerPoll) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.parked == p {
		s.parked = nil
	}
}
