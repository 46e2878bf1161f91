package replica

import (
	"math"
	"sync/atomic"
	"time"
)

// syncPoll is how often a follower looks whether its log has reached the disk.
const syncPoll = 5 * time.Millisecond

// firstSync puts the copy that a reassignment makes on the disk before it joins the ISR. Joining ends the reassignment, and the old
// replica is deleted. Without the sync, a power failure of the new broker could take records that had been on a disk for months.
//
// It is needed once. What the replica gets afterwards has just been written, and is as durable as on every other replica. A sync
// before each fetch could keep it from ever catching up.
type firstSync struct {
	done    bool // only the fetcher uses it
	running atomic.Bool
	upTo    atomic.Int64 // the records below this offset are on the disk
}

// awaitsDisk reports whether the follower must not yet tell the leader that its log ends at an offset. leaderHW is the high watermark
// of the last answer, or MaxInt64 before the first. The leader's can only be higher, and a replica below it does not join the ISR.
//
// The sync runs beside the fetcher, which has other partitions to serve.
func (f *follower) awaitsDisk(offset, leaderHW int64) bool {
	s := &f.firstSync
	answered := leaderHW != math.MaxInt64
	if s.done || answered && offset < leaderHW || !f.p.adding.Load() {
		return false
	}
	if s.upTo.Load() < offset && !s.running.Swap(true) {
		l := f.log
		flush := func() {
			if l.Flush(offset) == nil { // after an error the log goes offline, or the next look tries again
				s.upTo.Store(offset)
			}
			s.running.Store(false)
		}
		if f.p.manager.o.Inline {
			flush()
		} else {
			f.p.manager.ticker.run(flush)
		}
	}
	if s.upTo.Load() < offset {
		return true
	}
	s.done = answered
	return false
}
