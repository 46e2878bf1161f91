package controller

import "gregor/internal/metadata"

// firstProducerID returns the start of the next block of producer ids.
//
// A new controller may not know all blocks that have been allocated. For example, the voter with
// the newest metadata is down, and a lagging voter wins with the vote of a node that was restored
// from a backup. If a block were allocated twice, the records of a new producer would be
// acknowledged, but dropped as duplicates.
//
// So until all voters follow this controller, blocks start at or above a minimum that grows with
// the wall clock (metadata.Floor). Earlier controllers counted up from 0 or from a lower minimum,
// so their blocks lie below the current minimum. A wrong clock removes this protection, but does no
// other harm.
func (m *machine) firstProducerID(e env) int64 {
	next := m.hard.image.NextProducerID()
	if !e.mayLackRecords {
		return next
	}
	return max(next, metadata.Floor(metadata.ProducerIDsPerSecond, e.wallMs()))
}

// mayLackRecords reports whether some voter has not yet become a follower of this controller. Such
// a voter may have metadata records that this controller lacks. The result is false if there is no
// Raft quorum, as with ZooKeeper.
func (c *Controller) mayLackRecords() bool {
	quorum, ok := c.o.Journal.(interface{ MayLackRecords() bool })
	return ok && quorum.MayLackRecords()
}
