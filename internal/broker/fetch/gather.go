package fetch

import (
	"errors"
	"slices"
	"strings"

	"gregor/internal/log"
	"gregor/internal/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// partitionKey identifies a partition by topic id or name, whichever the client uses.
type partitionKey struct {
	topic     string
	id        [16]byte
	partition int32
}

func keyOf(version int16, topic string, id [16]byte, partition int32) partitionKey {
	if version >= versionTopicIDs {
		return partitionKey{id: id, partition: partition}
	}
	return partitionKey{topic: topic, partition: partition}
}

func (k *partitionKey) sameTopic(other *partitionKey) bool {
	return k.topic == other.topic && k.id == other.id
}

// position is what a request asks for in one partition.
type position struct {
	offset           int64
	logStart         int64    // the log start offset of a follower
	dir              [16]byte // the log directory of a follower; zero: unknown
	maxBytes         int32
	leaderEpoch      int32
	lastFetchedEpoch int32
}

// eachPosition calls f for each partition that a request names. The topic of the key lies in the request's buffer.
func eachPosition(body *kmsg.FetchRequest, f func(partitionKey, position)) {
	for i := range body.Topics {
		topic := &body.Topics[i]
		for j := range topic.Partitions {
			in := &topic.Partitions[j]
			f(keyOf(body.Version, topic.Topic, topic.TopicID, in.Partition), position{
				offset:           in.FetchOffset,
				logStart:         in.LogStartOffset,
				dir:              in.ReplicaDirectoryID,
				maxBytes:         in.PartitionMaxBytes,
				leaderEpoch:      max(in.CurrentLeaderEpoch, replica.NoEpoch),
				lastFetchedEpoch: max(in.LastFetchedEpoch, replica.NoEpoch),
			})
		}
	}
}

// part is one partition of a request. A request in a large session has thousands, so its size counts.
type part struct {
	key        partitionKey
	replica    *replica.Partition // nil if the partition is unknown
	err        error              // why the partition is not read: it is unknown, or the remote tier has failed
	options    replica.ReadOptions
	inSession  *sessionPartition // the session's entry; nil without a session
	positions  int32             // the value of inSession.positions when the request was read
	awaitsTier bool              // the last read found the records to be remote, and not at hand
	slice      log.Slice         // the records that were read
}

// denied reports whether the client may not read the partition.
func (p *part) denied() bool { return p.err == error(kerr.TopicAuthorizationFailed) }

// unknown reports whether the partition does not exist for this client. A long poll does not wait for it, but may wait for the others.
func (p *part) unknown() bool {
	if p.err == nil {
		return false
	}
	return p.denied() || errors.Is(p.err, replica.ErrUnknownPartition) || errors.Is(p.err, replica.ErrUnknownTopicID)
}

// gather finds the partitions of the request, or of its whole session.
func (c *Call) gather(body *kmsg.FetchRequest) {
	if c.session != nil {
		c.gatherSession()
		return
	}
	count := 0
	for i := range body.Topics {
		count += len(body.Topics[i].Partitions)
	}
	if count == 1 {
		c.parts = c.memory.part[:0]
		eachPosition(body, func(key partitionKey, at position) { c.add(key, at, nil) })
		return
	}
	// If a partition is named twice, the last entry counts, as in Kafka. This also limits the memory of a waiting
	// request to the number of partitions.
	c.parts = make([]part, 0, min(count, 1024))
	places := make(map[partitionKey]int, min(count, 1024))
	eachPosition(body, func(key partitionKey, at position) {
		last := len(c.parts)
		c.add(key, at, nil)
		place, repeated := places[key]
		if !repeated {
			places[key] = last
			return
		}
		c.parts[place] = c.parts[last]
		c.parts = c.parts[:last]
	})
}

func (c *Call) gatherSession() {
	s := c.session
	s.mu.Lock()
	defer s.mu.Unlock()
	c.parts = make([]part, 0, len(s.partitions))
	for p := s.ring.next; p != &s.ring; p = p.next {
		c.add(p.key, p.position, p)
	}
}

// add appends a partition to c.parts.
func (c *Call) add(key partitionKey, at position, inSession *sessionPartition) {
	p := part{key: key, inSession: inSession}
	p.options = replica.ReadOptions{
		Offset:           at.offset,
		MaxBytes:         int(max(at.maxBytes, 0)),
		LeaderEpoch:      at.leaderEpoch,
		LastFetchedEpoch: at.lastFetchedEpoch,
		Committed:        c.committed,
		Client:           c.client,
	}
	if c.follower != nil {
		p.options.Replica = &replica.ReplicaRead{
			ID:             c.follower.ID,
			BrokerEpoch:    c.follower.BrokerEpoch,
			LogStartOffset: at.logStart,
			Dir:            at.dir,
		}
	}
	p.replica, p.err = c.service.partition(c.byID(), key)
	if !c.mayRead(&key) {
		p.replica = nil
		p.err = kerr.TopicAuthorizationFailed
	}
	// The name of the topic must not stay in the request's buffer.
	switch {
	case p.replica != nil && !c.byID():
		p.key.topic = p.replica.Topic()
	case inSession == nil:
		p.key.topic = strings.Clone(key.topic)
	}
	c.parts = append(c.parts, p)
}

// mayRead reports whether the sender may read the partition that is added next. It asks once for each run of partitions of a topic.
func (c *Call) mayRead(key *partitionKey) bool {
	if c.follower != nil {
		return true
	}
	if len(c.parts) > 0 {
		previous := &c.parts[len(c.parts)-1]
		if previous.key.sameTopic(key) {
			return !previous.denied()
		}
	}
	return c.request.MayRead(c.byID(), key.topic, key.id)
}

// moveUnknownLast moves the unknown partitions to the end, where Kafka answers them.
func (c *Call) moveUnknownLast() {
	anyFailed := false
	for i := range c.parts {
		anyFailed = anyFailed || c.parts[i].err != nil
	}
	if !anyFailed {
		return
	}
	rank := func(p *part) int {
		switch {
		case !p.unknown():
			return 0
		case errors.Is(p.err, replica.ErrUnknownTopicID):
			return 1
		}
		return 2
	}
	slices.SortStableFunc(c.parts, func(a, b part) int { return rank(&a) - rank(&b) })
}
