package replica

import (
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/replica/fetcher"
)

// joinPoll is how often a new replica that waits for its flush checks whether it still has to. The
// end of the flush resumes it at once. Thousands of replicas may wait, so a short interval would
// keep the fetcher busy.
const joinPoll = 100 * time.Millisecond

// maxSlowSyncs is the number of consecutive slow syncs after which a new replica no longer syncs
// before each fetch; see joinSync. One slow sync does not prove that the disk is slow, because it
// may have waited behind the sync of another replica.
const maxSlowSyncs = 2

// joinSync flushes the log of a new replica to disk before the replica joins the ISR in a
// reassignment. Joining completes the reassignment, and the old replica is deleted. Without the
// flush, a power failure of the new broker could lose records that had been on disk for months.
//
// If the reassignment keeps one of the old replicas, one flush is enough, because that replica has
// the records that arrive later. Otherwise the new follower flushes before every fetch until it is
// in the ISR, because any fetch may be the one that makes it join.
//
// The flushes slow the follower down, but it can still catch up. The leader holds the high
// watermark back for a follower that is only one fetch behind, for at most replica.lag.time.max.ms.
// If two flushes in a row each take over a third of that time, the follower stops flushing.
type joinSync struct {
	// hasSynced is set once the follower has reached the leader's high watermark and flushed its
	// whole log. Only the fetcher goroutine accesses it.
	hasSynced bool
	running   atomic.Bool
	slowSyncs atomic.Int32 // consecutive syncs that took over replica.lag.time.max.ms / 3
	upTo      atomic.Int64 // the records below this offset are on the disk
}

// keepsOldReplica reports whether the ISR contains a replica that the reassignment neither adds nor
// removes.
func keepsOldReplica(mp *metadata.Partition) bool {
	return slices.ContainsFunc(mp.ISR, func(id int32) bool { return !slices.Contains(mp.Adding, id) && !slices.Contains(mp.Removing, id) })
}

// awaitsDisk reports whether a fetch from offset must wait for a sync of the log, and starts that
// sync in the background. A replica that a reassignment adds should have its records on disk before
// a fetch brings it into the ISR.
//
// leaderHW is the high watermark in the leader's last response. A fetch below it cannot bring the
// replica into the ISR, and so needs no sync.
func (f *follower) awaitsDisk(offset, leaderHW int64) bool {
	if !f.p.adding.Load() {
		return false
	}
	s := &f.joinSync
	if offset < s.upTo.Load() { // the log was truncated
		s.upTo.Store(offset)
	}
	// A log without records still has its offset to lose, unless an old replica keeps that.
	if offset == f.log.StartOffset() && f.p.oldReplicaStays.Load() {
		return false
	}
	answered := leaderHW != fetcher.UnknownHighWatermark
	if answered && offset < leaderHW || s.hasSynced && f.p.oldReplicaStays.Load() || s.slowSyncs.Load() >= maxSlowSyncs {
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
	// The first sync writes the whole log and may take long, so only later syncs are timed.
	isRepeated := s.hasSynced
	began := m.now() // The wait for a worker counts, because it delays the fetch too.
	flush := func() {
		if l.Flush(offset) != nil {
			s.running.Store(false) // Either the log goes offline, or the next awaitsDisk retries.
			return
		}
		s.upTo.Store(offset)
		if isRepeated {
			f.noteSyncTime(m.now().Sub(began))
		}
		s.running.Store(false)
		m.fetchers.Resume(f)
	}
	// The workers limit the flushes that run at once. Each occupies a thread, and the fetcher would
	// have to wait for a processor behind thousands of them.
	// A short flush has its own queue, so that it does not wait for the whole logs of others.
	kind := joinJob
	if isRepeated || offset == l.StartOffset() {
		kind = shortJoinJob
	}
	m.workers.runInBackground(laneKey{f.p.dir(), kind}, flush)
}

func (f *follower) noteSyncTime(took time.Duration) {
	m := f.p.manager
	if took <= m.lag()/3 {
		f.joinSync.slowSyncs.Store(0)
	} else if f.joinSync.slowSyncs.Add(1) == maxSlowSyncs {
		m.logger.Warn(
			"the disk is too slow to sync each fetch of a new replica, so its newest records may be unsynced when the old replicas are deleted",
			"topic", f.p.topic, "partition", f.p.index, "took", took.String(), "action", "check the disk, or raise replica.lag.time.max.ms")
	}
}
