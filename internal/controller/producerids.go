package controller

import "gregor/internal/metadata"

// firstProducerID returns the start of the next block of producer ids.
//
// A voter that was restored from a backup can help elect a lagging voter while the voter with the
// newest metadata is down. The new leader then does not know which blocks have been allocated. If
// it allocated a block twice, the records of a new producer would be acknowledged, but dropped as
// duplicates.
//
// So until all voters have followed this leader, a block starts at or above metadata.Floor, which
// grows with the wall clock. The forgotten blocks were counted up from 0 or from an earlier floor,
// so they lie below it. A wrong clock removes this protection, but does no other harm.
func (m *machine) firstProducerID(e env) int64 {
	next := m.hard.image.NextProducerID()
	if !e.mayLackRecords {
		return next
	}
	return max(next, metadata.Floor(metadata.ProducerIDsPerSecond, e.wallMs()))
}

// mayLackRecords reports whether some voter has not followed this leader yet, and so may have
// records that the leader lacks. It is false for a journal without voters.
func (c *Controller) mayLackRecords() bool {
	quorum, ok := c.o.Journal.(interface{ MayLackRecords() bool })
	return ok && quorum.MayLackRecords()
}
