package replica

import (
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/replica/fetcher"
)

// syncPoll is how often a follower looks whether its log has reached the disk.
const syncPoll = 5 * time.Millisecond

// maxSlowSyncs is how many syncs in a row show that a disk is too slow for a joinSync. One may only have waited behind another copy.
const maxSlowSyncs = 2

// joinSync puts the copy that a reassignment makes on the disk before it joins the ISR. Joining ends the reassignment, and the old
// replica is deleted. Without the sync, a power failure of the new broker could take records that had been on a disk for months.
//
// If an old replica stays, one sync is enough, because that replica has the later records too. Otherwise the follower syncs before each
// fetch until it has joined: the leader's request to add it may end the reassignment even after its power has failed. It still catches
// up, because the high watermark waits for a follower that has reached the log end of its previous fetch.
//
// That wait ends after replica.lag.time.max.ms, and must cover two syncs. On a disk that is too slow for that, the follower stops syncing.
type joinSync struct {
	hasSynced bool // since the first answer; only the fetcher uses it
	running   atomic.Bool
	slowSyncs atomic.Int32 // in a row
	upTo      atomic.Int64 // the records below this offset are on the disk
}

// keepsOldReplica reports whether a replica is in sync that a reassignment neither adds nor removes.
func keepsOldReplica(mp *metadata.Partition) bool {
	return slices.ContainsFunc(mp.ISR, func(id int32) bool { return !slices.Contains(mp.Adding, id) && !slices.Contains(mp.Removing, id) })
}

// awaitsDisk reports whether the follower must not yet tell the leader that its log ends at an offset. leaderHW is the high watermark
// of the last answer, or MaxInt64 before the first. The leader's can only be higher, and a replica below it does not join the ISR.
//
// The sync runs beside the fetcher, which has other partitions to serve.
func (f *follower) awaitsDisk(offset, leaderHW int64) bool {
	if !f.p.adding.Load() {
		return false
	}
	s := &f.joinSync
	if offset < s.upTo.Load() { // the log was truncated
		s.upTo.Store(offset)
	}
	answered := leaderHW != fetcher.UnknownHighWatermark
	if answered && offset < leaderHW || s.hasSynced && f.p.oldOneStays.Load() || s.slowSyncs.Load() >= maxSlowSyncs {
		return false
	}
	if s.upTo.Load() < offset && !s.running.Swap(true) {
		f.startSync(offset)
	}
	if s.upTo.Load() < offset {
		return true
	}
	s.hasSynced = answered
	return false
}

func (f *follower) startSync(offset int64) {
	s := &f.joinSync
	m := f.p.manager
	l := f.log
	isRepeated := s.hasSynced // the first sync has the whole copy, and may take any time
	flush := func() {
		began := m.now()
		if l.Flush(offset) == nil { // after an error the log goes offline, or the next look tries again
			s.upTo.Store(offset)
			if isRepeated {
				f.noteSyncTime(m.now().Sub(began))
			}
		}
		s.running.Store(false)
	}
	if m.o.Inline {
		flush()
	} else {
		m.ticker.run(flush)
	}
}

func (f *follower) noteSyncTime(took time.Duration) {
	m := f.p.manager
	if took <= m.lag()/3 {
		f.joinSync.slowSyncs.Store(0)
	} else if f.joinSync.slowSyncs.Add(1) == maxSlowSyncs {
		m.logger.Warn("the disk is too slow to sync each fetch of a new replica, so its newest records may be unsynced when the old replicas are deleted",
			"topic", f.p.topic, "partition", f.p.index, "took", took.String(), "action", "check the disk, or raise replica.lag.time.max.ms")
	}
}
