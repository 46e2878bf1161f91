package controller

import (
	"slices"

	"gregor/internal/metadata"
)

// electAfterTrash returns the first leader of a partition that is restored from the trash, or
// NoLeader. It ignores unclean.leader.election.enable: that setting favors the availability of a
// live topic, but the purpose of a restore is to get the records back. Only an election that the
// operator forces may give them up.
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

// awaitsTransactions reports whether a replica that was restored from the trash may have unresolved
// transactions. That is so until the broker has reported the open transactions in its log, and the
// outcome of each is known.
func (c *partitionChange) awaitsTransactions(broker int32) bool {
	_, listed := c.old.Comeback.OpenOn(broker)
	return !listed || c.old.Comeback.AwaitsTransactions(c.image.TopicByID(c.topic).Name, broker)
}

// completeAfterTrash chooses a leader for a partition that is restored from the trash. It returns a
// replica with all records that were committed before the topic was deleted, or the constant none.
//
// It chooses only after all running replicas that were in sync have reported their log ends. One of
// them may be the former leader, with additional records written with acks=1. If logs are equally
// long, it prefers a replica that was in sync, because the others may have missed a DeleteRecords.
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
		// After the topic was deleted, an in-sync replica reported its log end offset. No running
		// replica reaches that offset, so any election would lose records.
		return none
	}
	// No in-sync replica reported its log end after the topic was deleted, because the brokers
	// stopped first. So it is unknown which records were committed. Compare the replicas' logs, and
	// elect the most complete one.
	longest := c.electMostComplete()
	if longest != none && best != none && !c.logOf(longest).hasMoreThan(c.logOf(best)) {
		return best
	}
	return longest
}
