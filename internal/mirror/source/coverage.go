package source

import (
	"fmt"
	"slices"
	"sync"

	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

// Coverage tells whether the listings of a cluster's brokers have all groups between them. A group
// is in no listing while its coordinator changes, or while it has none. Several goroutines may use
// a Coverage at once.
type Coverage struct {
	mu        sync.Mutex
	isListed  []bool // by partition of __consumer_offsets
	isUnknown bool   // isUnknown is set if a broker has not said what its listing covers.
}

// Add counts a listing.
func (c *Coverage) Add(l Listing) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isUnknown = c.isUnknown || !l.tellsPartitions
	for partition, isListed := range l.partitions {
		if partition == len(c.isListed) {
			c.isListed = append(c.isListed, false)
		}
		c.isListed[partition] = c.isListed[partition] || isListed
	}
}

// Has reports whether the listings prove that they have a group, if it exists.
func (c *Coverage) Has(group string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.isListed) > 0 && c.isListed[coordinator.PartitionOf(group, int32(len(c.isListed)))]
}

// IsUnknown reports whether a broker has not said what its listing covers, as those of Apache Kafka
// do not.
func (c *Coverage) IsUnknown() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isUnknown
}

// Gap returns a transient error if groups may be missing. It returns nil if the brokers do not
// tell.
func (c *Coverage) Gap() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	partition := slices.Index(c.isListed, false)
	if partition < 0 || c.isUnknown {
		return nil
	}
	return gapAt(partition)
}

// GroupGap is like [Coverage.Gap], but looks for a partition without a leader. It needs Describe on
// __consumer_offsets, and does not see a change of the leader that is under way.
func (v *View) GroupGap() error {
	t := v.Topics[ident.OffsetsTopic]
	if t == nil {
		return nil
	}
	partition := slices.IndexFunc(t.Leaders, func(l Leader) bool { return !slices.Contains(v.Brokers, l.ID) })
	if partition < 0 {
		return nil
	}
	return gapAt(partition)
}

func gapAt(partition int) error {
	return request.Transient(fmt.Errorf("no broker has listed the groups in %s-%d; that partition needs a leader",
		ident.OffsetsTopic, partition))
}
