package controller

import (
	"slices"

	"gregor/internal/metadata"
)

// vouchesFor reports whether the record of an election says that the new leader has all committed records. Followers then delete what
// that leader lacks, instead of setting it aside (metadata/history.go).
//
// Kafka's rules keep a replica in the ISR, or as the last leader, although it may have lost records. They apply to a sole replica, and
// beside brokers that send no reports (markPossiblyIncomplete), so nothing is proven there.
func (c *partitionChange) vouchesFor(leader int32, unclean bool) bool {
	if leader == metadata.NoLeader || c.old.Leader != metadata.NoLeader && c.old.InISR(leader) {
		return false // the record needs no mark
	}
	sendsNoReports := func(id int32) bool { return c.logOf(id).state == logNeverReported }
	if len(c.old.Replicas) == 1 || slices.ContainsFunc(c.old.Replicas, sendsNoReports) {
		return false
	}
	if !unclean {
		return isKnownComplete(c.old, leader)
	}
	// The last leader has gone on without this replica, and may have taken records with acks=1 for hours. Without eligible leader
	// replicas Apache Kafka waits for that leader, so its users do not expect to lose them.
	if d, _ := c.old.Departure(leader); !c.hasELR && d.HasEnd() && !c.old.InISR(leader) {
		return false
	}
	elected := c.logOf(leader)
	if elected.state != logPresent || elected.holeEnd > 0 {
		return false
	}
	// Of two logs that end in the same epoch, the shorter is a prefix of the longer.
	return slices.ContainsFunc(c.replicas, func(id int32) bool {
		l := c.logOf(id)
		complete := c.isProvenComplete(id) || id == c.trustedLastLeader() && l.state == logPresent
		return complete && l.lastEpoch == elected.lastEpoch && l.endOffset <= elected.endOffset
	})
}
