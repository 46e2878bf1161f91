package log

import "context"

// The other replicas of a tiered partition have only its recent records. A log that is no longer needed may have older ones, whose
// copies the store has lost. So it is set aside, and removed when the store has shown those copies. That outlasts a restart.

// ReasonAwaitsCopies is the reason for [Dirs.SetAside] with which a log is removed as soon as its copies were seen.
const ReasonAwaitsCopies = "the replica was moved away or copied again, and the remote store has not shown all copies of its records"

// RemoteCopies looks at the remote store. Its values must be comparable.
type RemoteCopies interface {
	// CheckCopies returns nil if the store has each copy that is listed for the records between two offsets.
	CheckCopies(ctx context.Context, topicID [16]byte, partition int32, from, end int64) error
}

// awaitedCopies is a directory that only waits for a look at the store.
type awaitedCopies struct {
	strayKey
	store RemoteCopies
	known *asideRecords
}

// lookAtCopies looks beside the reviews, so that a store which hangs delays no other removal. A later review repeats what has failed.
func (d *Dirs) lookAtCopies(dir *logDir, list []awaitedCopies) {
	if len(list) == 0 || dir.aside.looking.Swap(true) {
		return
	}
	d.background.runIn(dir, func() {
		hasSeen := false
		for _, a := range list {
			s := a.known.summary
			if a.store.CheckCopies(d.background.ctx, a.topicID, a.partition, s.start, s.end) == nil {
				hasSeen = true
				a.known.copiesSeen.Store(true)
				d.reviewSoon(dir)
			}
		}
		dir.aside.looking.Store(false)
		if hasSeen {
			d.reviewSoon(dir) // for the logs that were set aside meanwhile
		}
	})
}
