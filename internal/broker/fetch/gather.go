package fetch

import (
	"errors"
	"slices"
	"strings"

	"gregor/internal/protocol/fetchstream"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func keyOf(version int16, topic string, id [16]byte, partition int32) ident.PartitionKey {
	if version >= versionTopicIDs {
		return ident.PartitionKey{TopicID: id, Partition: partition}
	}
	return ident.PartitionKey{Topic: topic, Partition: partition}
}

// position contains the fetch offset and the other parameters that a request sends for one
// partition.
type position struct {
	offset           int64
	logStart         int64    // the log start offset of a follower
	dir              [16]byte // the log directory of a follower; zero: unknown
	maxBytes         int32
	leaderEpoch      int32
	lastFetchedEpoch int32
	mode             fetchstream.Mode
}

// eachPosition calls f for each partition that a request names. The topic name in the key points
// into the request's buffer, so f must clone it to keep it. modes is empty unless the request
// belongs to a stream.
func eachPosition(body *kmsg.FetchRequest, modes []byte, f func(ident.PartitionKey, position)) {
	for i := range body.Topics {
		topic := &body.Topics[i]
		for j := range topic.Partitions {
			in := &topic.Partitions[j]
			mode := fetchstream.Step
			if len(modes) > 0 {
				mode = fetchstream.Mode(modes[0])
				modes = modes[1:]
			}
			f(keyOf(body.Version, topic.Topic, topic.TopicID, in.Partition), position{
				offset:           in.FetchOffset,
				logStart:         in.LogStartOffset,
				dir:              in.ReplicaDirectoryID,
				maxBytes:         in.PartitionMaxBytes,
				leaderEpoch:      max(in.CurrentLeaderEpoch, replica.NoEpoch),
				lastFetchedEpoch: max(in.LastFetchedEpoch, replica.NoEpoch),
				mode:             mode,
			})
		}
	}
}

// part is one partition of a request. Keep the struct small: a request without a session may have
// thousands of parts.
type part struct {
	key     ident.PartitionKey
	replica *replica.Partition // nil if the partition is unknown
	// err is set if the partition is unknown, the client may not read it, or reading from the
	// remote store has failed.
	err       error
	options   replica.ReadOptions
	inSession *sessionPartition // the session's entry; nil without a session
	// positions detects stale reads. The fetch session counts how often the client has changed this
	// partition's fetch position, and this is the count when the read began. If the session's count
	// differs afterwards, the result of the read is stale.
	positions  int32
	next       int64 // the offset after the records that were read for a stream
	awaitsTier bool  // the records are in the remote tier, and the last read could not return them
	role       role  // the replica's leader and epoch before the read, to detect a change
}

// refuse sets the partition's error, so that it is not read. The error is an authorization failure,
// or comes from the remote store.
func (p *part) refuse(why error) {
	p.err = why
	p.awaitsTier = !p.denied()
	if p.denied() {
		p.replica = nil
	}
}

// denied reports whether the client may not read the partition.
func (p *part) denied() bool { return p.err == error(kerr.TopicAuthorizationFailed) }

// unknown reports whether the partition does not exist, or the client may not read it. A long poll
// ignores an unknown partition, and may still wait for the request's other partitions.
func (p *part) unknown() bool {
	if p.err == nil {
		return false
	}
	return p.denied() || errors.Is(p.err, replica.ErrUnknownPartition) || errors.Is(p.err, replica.ErrUnknownTopicID)
}

// gather fills c.parts with the partitions that the request names. It is used for requests without
// a session.
func (c *Call) gather(body *kmsg.FetchRequest, modes []byte) {
	count := 0
	for i := range body.Topics {
		count += len(body.Topics[i].Partitions)
	}
	c.reserveParts(count)
	if count <= 1 {
		eachPosition(body, modes, func(key ident.PartitionKey, at position) { c.add(key, at, nil) })
		return
	}
	if c.pooled.places == nil {
		c.pooled.places = make(map[ident.PartitionKey]int, cap(c.parts))
	}
	places := c.pooled.places
	// If a partition is named twice, the last entry counts, as in Kafka.
	eachPosition(body, modes, func(key ident.PartitionKey, at position) {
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
	clear(places)
	// The request named some partitions twice. Shrink c.parts, so that a long poll does not hold on
	// to the unused capacity.
	if len(c.parts) < count {
		parts := slices.Clone(c.parts)
		c.releaseParts()
		c.parts = parts
	}
}

// add appends a partition to c.parts.
func (c *Call) add(key ident.PartitionKey, at position, inSession *sessionPartition) *part {
	c.parts = append(c.parts, part{key: key, inSession: inSession})
	p := &c.parts[len(c.parts)-1]
	p.options = replica.ReadOptions{
		Offset:           at.offset,
		MaxBytes:         int(max(at.maxBytes, 0)),
		LeaderEpoch:      at.leaderEpoch,
		LastFetchedEpoch: at.lastFetchedEpoch,
		Committed:        c.committed,
		Client:           c.client,
	}
	if c.follower != nil {
		p.options.Replica = c.newFollower()
		*p.options.Replica = c.followerAt(&at)
	}
	p.replica, p.err = c.service.partition(c.byID(), key)
	if p.replica != nil {
		p.role = roleOf(p.replica)
	}
	// The topic name may point into the request's buffer, which is released before a long poll.
	// Replace the name with a string that stays valid.
	switch {
	case p.replica != nil && !c.byID():
		p.key.Topic = p.replica.Topic()
	case inSession == nil:
		p.key.Topic = strings.Clone(key.Topic)
	}
	return p
}

// followerAt describes the request's follower for the read of one partition.
func (c *Call) followerAt(at *position) replica.ReplicaRead {
	return replica.ReplicaRead{
		ID:             c.follower.ID,
		BrokerEpoch:    c.follower.BrokerEpoch,
		Connection:     c.follower.Connection,
		LogStartOffset: at.logStart,
		Dir:            at.dir,
		Streams:        at.mode != fetchstream.Step,
	}
}

// authorize sets TOPIC_AUTHORIZATION_FAILED on the partitions that a consumer may not read. The
// caller must not hold the session's mutex, because logging a denial may block.
func (c *Call) authorize() {
	if c.follower != nil {
		return
	}
	var previous *part
	for i := range c.parts {
		p := &c.parts[i]
		if !p.denied() && !c.mayRead(p, previous) {
			p.refuse(kerr.TopicAuthorizationFailed)
		}
		previous = p
	}
}

// mayRead reports whether the client may read a partition. It reuses the result of the previous
// partition if both belong to the same topic.
func (c *Call) mayRead(p, previous *part) bool {
	switch {
	case previous != nil && previous.key.SameTopic(&p.key) && (previous.err == nil || previous.denied()):
		return !previous.denied()
	case p.replica != nil:
		// Authorize by the replica's topic name, even if the request names the topic by id. A new
		// replica may exist before the broker's metadata has its topic id. MayRead allows every
		// unknown id, so a check by id would let anybody read that replica.
		return c.request.MayRead(false, p.replica.Topic(), p.key.TopicID)
	}
	return c.request.MayRead(c.byID(), p.key.Topic, p.key.TopicID)
}

// moveUnknownLast moves the unknown partitions to the end of the response, as Apache Kafka does.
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
