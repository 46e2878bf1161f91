package source

import (
	"fmt"
	"slices"
	"sync"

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

// Gap returns a transient error if groups may be missing. It returns nil if the brokers do not
// tell.
func (c *Coverage) Gap() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	partition := slices.Index(c.isListed, false)
	if partition < 0 || c.isUnknown {
		return nil
	}
	return request.Transient(fmt.Errorf("no broker has listed the groups in %s-%d; that partition needs a leader",
		ident.OffsetsTopic, partition))
}
