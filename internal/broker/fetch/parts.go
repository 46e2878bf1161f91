package fetch

import (
	"math/bits"
	"sync"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"
	"gregor/internal/storage/replica"
)

// partsMemory holds the per-partition buffers of a request. They are pooled, because a client
// without a session names all its partitions in every request.
type partsMemory struct {
	parts   []part
	answers []wire.FetchPartition
	topics  []wire.FetchTopic
	// followers holds what the parts of a follower's session point to; allocated on first use.
	followers []replica.ReplicaRead
	places    map[ident.PartitionKey]int // each partition's index in parts; allocated on first use by gather
}

// partsPools pools partsMemory by size class: index i is for up to 1<<i partitions. The classes
// keep a small request from holding large buffers during a long poll.
type partsPools [16]sync.Pool

func sizeClass(parts int) int { return min(bits.Len(uint(parts-1)), len(partsPools{})-1) }

// reserveParts empties c.parts, and makes room for about count partitions.
func (c *Call) reserveParts(count int) {
	c.releaseParts()
	class := sizeClass(max(count, 1))
	c.pooled, _ = c.service.pools[class].Get().(*partsMemory)
	if c.pooled == nil {
		c.pooled = &partsMemory{parts: make([]part, 1<<class), answers: make([]wire.FetchPartition, 1<<class)}
	}
	c.parts = c.pooled.parts[:0]
}

// newFollower returns the memory for the follower of the newest part.
func (c *Call) newFollower() *replica.ReplicaRead {
	m := c.pooled
	// Without a session, the parts may outlive the pooled memory: see gather.
	if c.session == nil || len(c.parts) > len(m.parts) {
		return new(replica.ReplicaRead)
	}
	if m.followers == nil {
		m.followers = make([]replica.ReplicaRead, len(m.parts))
	}
	return &m.followers[len(c.parts)-1]
}

// newAnswers returns a slice with one response entry for each of c.parts. It may reuse the memory
// of the previous read's entries.
func (c *Call) newAnswers() []wire.FetchPartition {
	count := len(c.parts)
	if c.pooled != nil && count <= len(c.pooled.answers) {
		return c.pooled.answers[:count]
	}
	return make([]wire.FetchPartition, count)
}

// releaseParts returns the memory of c.parts and of their answers to the pool.
func (c *Call) releaseParts() {
	if m := c.pooled; m != nil {
		used := min(len(c.parts), len(m.parts))
		clear(m.parts[:used])
		clear(m.answers[:used])
		clear(m.topics)
		c.service.pools[sizeClass(len(m.parts))].Put(m)
	}
	c.pooled = nil
	c.parts = nil
}
