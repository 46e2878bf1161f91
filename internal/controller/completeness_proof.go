package controller

import (
	"slices"

	"gregor/internal/metadata"
)

// isProvenCompleteLeader reports whether an election may be marked with LeaderComplete, which
// asserts that the new leader has all committed records. Followers then delete the records that
// this leader lacks, instead of setting them aside (see metadata/history.go).
//
// Nothing can be asserted for a sole replica, or if a replica's broker sends no log reports. In
// these cases Kafka's rules keep a replica in the ISR, or as the last leader, although it may have
// lost records (see markPossiblyIncomplete).
func (c *partitionChange) isProvenCompleteLeader(leader int32, unclean bool) bool {
	if leader == metadata.NoLeader || c.old.Leader != metadata.NoLeader && c.old.InISR(leader) {
		// LeaderComplete is not needed without a leader, or for a direct handover within the ISR.
		return false
	}
	sendsNoReports := func(id int32) bool { return c.logOf(id).state == logNeverReported }
	if len(c.old.Replicas) == 1 || slices.ContainsFunc(c.old.Replicas, sendsNoReports) {
		return false
	}
	if !unclean {
		return isKnownComplete(c.old, leader)
	}
	// The last leader continued without this replica, and may have accepted records with acks=1 for
	// hours. Without the ELR feature, Apache Kafka would wait for that leader, so users do not
	// expect these records to be deleted.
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
