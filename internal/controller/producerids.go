package controller

import "gregor/internal/metadata"

// firstProducerID returns where the next block of producer ids begins.
//
// A voter that was restored from a backup can elect one that is behind, while the voter with the newest metadata is down. The new
// leader cannot know which blocks were given out since. If it gave one out again, the records of a new producer would be acknowledged
// and dropped as duplicates. So until all voters have followed it, a leader begins no block below the floor. The lost blocks were
// counted up from 0 or from an earlier floor, so they lie below. A wrong clock only takes this protection away.
func (m *machine) firstProducerID(e env) int64 {
	next := m.hard.image.NextProducerID()
	if !e.mayLackRecords {
		return next
	}
	return max(next, metadata.Floor(metadata.ProducerIDsPerSecond, e.wallMs()))
}

// mayLackRecords asks a journal that has voters whether all of them have followed this leader.
func (c *Controller) mayLackRecords() bool {
	quorum, ok := c.o.Journal.(interface{ MayLackRecords() bool })
	return ok && quorum.MayLackRecords()
}
