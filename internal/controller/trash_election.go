package controller

import (
	"slices"

	"gregor/internal/metadata"
)

// electAfterTrash returns the first leader of a restored partition, or NoLeader. unclean.leader.election.enable does not count here:
// it puts the service of a running topic first, but whoever restores one wants its records. Only the operator gives them up.
func (c *partitionChange) electAfterTrash() (leader int32, unclean bool) {
	leader = c.completeAfterTrash()
	if leader == none && c.election == electForced {
		leader = c.electLive()
	}
	if leader == none || c.election != electForced && c.awaitsTransactions(leader) {
		return metadata.NoLeader, false
	}
	return leader, true
}

// awaitsTransactions reports whether a replica could not yet end the transactions that are open in its log.
func (c *partitionChange) awaitsTransactions(broker int32) bool {
	_, listed := c.old.Comeback.OpenOn(broker)
	return !listed || c.old.Comeback.AwaitsTransactions(c.image.TopicByID(c.topic).Name, broker)
}

// completeAfterTrash returns a replica that has all records which were committed before the deletion, or none.
//
// It waits for the running replicas that were in sync, because one of them has led, and may have more records with acks=1. It prefers them
// to an equally long log that was behind, which may have missed a DeleteRecords.
func (c *partitionChange) completeAfterTrash() int32 {
	wasInSync := func(id int32) bool { return c.canLead(id) && !c.departureOf(id).Behind }
	if slices.ContainsFunc(c.replicas, func(id int32) bool { return wasInSync(id) && c.logOf(id).state == logNotReported }) {
		return none
	}
	best := c.mostComplete(func(id int32) bool { return wasInSync(id) && c.logOf(id).holeEnd == 0 })
	if slices.ContainsFunc(c.replicas, func(id int32) bool { return wasInSync(id) && c.isProvenComplete(id) }) {
		return best
	}
	if slices.ContainsFunc(c.old.Departures, func(d metadata.Departure) bool { return !d.Behind && d.HasEnd() }) {
		return none // no running replica has as much as was kept
	}
	// The brokers have stopped before they could say what they keep, so this is the election after a power failure.
	longest := c.electMostComplete()
	if longest != none && best != none && !c.logOf(longest).hasMoreThan(c.logOf(best)) {
		return best
	}
	return longest
}
