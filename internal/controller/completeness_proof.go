package controller

import (
	"slices"

	"gregor/internal/metadata"
)

// isProvenCompleteLeader reports whether a newly elected leader is certain to have all committed
// records. The election is then marked with LeaderComplete. This lets followers delete the records
// that the leader lacks, instead of saving them for the operator (see metadata/history.go).
//
// There is no certainty if the partition has only one replica, or if the broker of some replica
// never reports its log ends to the controller. In these cases Kafka's rules keep a replica in the
// ISR, or as the last leader, although it may have lost records (see markPossiblyIncomplete).
func (c *partitionChange) isProvenCompleteLeader(leader int32, unclean bool) bool {
	if leader == metadata.NoLeader || c.old.Leader != metadata.NoLeader && c.old.InISR(leader) {
		// No proof is needed if no leader is elected, or if the current leader hands over to a
		// member of the ISR.
		return false
	}
	sendsNoReports := func(id int32) bool { return c.logOf(id).state == logNeverReported }
	if len(c.old.Replicas) == 1 || slices.ContainsFunc(c.old.Replicas, sendsNoReports) {
		return false
	}
	if !unclean {
		return isKnownComplete(c.old, leader)
	}
	// The new leader may have left the ISR hours ago, while the old leader kept accepting records
	// with acks=1. Return false, so that followers save those records instead of deleting them.
	// Users expect them to survive: without the ELR feature, Apache Kafka would have waited for the
	// old leader to return.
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
