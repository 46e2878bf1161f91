package replica

import (
	"slices"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// The controller takes a dead follower out of the ISR without knowing whether the leader is still alive. If the leader is dead too, that
// follower has all committed records, and may lead when it returns. For the controller to be sure of that, a leader commits nothing new
// while a metadata.Departure is not marked as behind. It first proposes its unchanged ISR, and the controller's record sets the mark.
//
// Each proposal also says how far records may be committed. So the controller knows which records a replica had when it left.

// departures is what a leader has yet to tell the controller about the replicas outside the ISR. The leader's mutex guards it.
type departures struct {
	recorded []metadata.Departure // by the controller

	unmarked bool      // one of them is not marked as behind
	lacksEnd bool      // one of them has no end offset
	answered bool      // a controller has been told that the leader commits, but has written no record
	askAt    time.Time // no proposal for their sake before this time
}

// unrecordedPause is how often a leader repeats itself to a controller that keeps no departures. The next controller may keep them.
const unrecordedPause = 2 * time.Second

func departuresOf(mp *metadata.Partition) departures {
	ds := departures{recorded: mp.Departures}
	for _, d := range mp.Departures {
		ds.unmarked = ds.unmarked || !d.Behind
		ds.lacksEnd = ds.lacksEnd || !d.HasEnd()
	}
	return ds
}

// holdCommits reports whether the high watermark must not move.
func (ds *departures) holdCommits() bool { return ds.unmarked && !ds.answered }

// inheritedEnd returns how far a leader below min.insync.replicas may commit the records from before its epoch; -1 if a follower has not
// fetched. After a crash the high watermark may be too low. Nothing above it is copied or deleted, so a follower with a full disk would never
// get the space to catch up. ld.mu is held.
//
// All replicas must have those records, so that any of them may be elected. An election also takes the end of a departure for the end of all
// commits that have relied on that replica. So the recorded ends are limits, and those that are yet to be named will not be below ld.start.
// The commit relies on a replica that is behind only if the others are too few.
func (ld *leader) inheritedEnd() int64 {
	end := ld.start
	for _, r := range ld.remote {
		end = min(end, r.endOffset)
	}
	if end <= ld.log.HighWatermark() {
		return end
	}
	var behind []int64
	for _, d := range ld.departures.recorded {
		switch {
		case !d.HasEnd():
		case d.Behind:
			behind = append(behind, ld.endInLog(d))
		default:
			end = min(end, ld.endInLog(d))
		}
	}
	if spare := len(ld.replicas) - ld.minISR(); len(behind) > spare {
		slices.Sort(behind)
		end = min(end, behind[spare])
	}
	return end
}

// endInLog returns how much of the leader's log the end of a departure covers. The end may be that of a former leader's uncommitted tail,
// in whose place this log has records of later epochs. Log.EndOffsetForEpoch will not do, because it may read the disk while ld.mu is held.
func (ld *leader) endInLog(d metadata.Departure) int64 {
	last := d.LastEpoch
	if last < 0 {
		last = d.LeaderEpoch
	}
	for _, e := range ld.log.load().Epochs() {
		if e.Epoch > last {
			return min(d.EndOffset, e.Start)
		}
	}
	return d.EndOffset
}

// owesProgress reports whether the controller needs a proposal, even if the ISR does not change. ld.mu is held.
func (ld *leader) owesProgress() bool {
	return ld.recovering || ld.departures.lacksEnd || ld.departures.unmarked && len(ld.isr) >= ld.minISR()
}

// tellProgress proposes the unchanged ISR if that is due. ld.mu is held.
func (ld *leader) tellProgress(now time.Time, todo *effects) {
	if ld.owesProgress() && ld.proposed == nil && !now.Before(ld.departures.askAt) {
		todo.proposal = ld.propose(ld.isr, false)
	}
}

// progress returns what goes with the proposal of an ISR. The high watermark of a new leader may be too low, but all that earlier leaders
// have committed is below the start of its epoch. ld.mu is held.
func (ld *leader) progress(isr []int32) logreport.Progress {
	end := max(ld.log.HighWatermark(), ld.start)
	return logreport.Progress{EndOffset: end, LastEpoch: ld.log.load().EpochForOffset(end - 1), Commits: len(isr) >= ld.minISR()}
}

// progressAccepted is called when the controller has accepted a proposal, before the leader takes the new ISR. ld.mu is held.
func (ld *leader) progressAccepted(pr *proposal, partitionEpoch int32, now time.Time) {
	ds := &ld.departures
	ds.lacksEnd = false // for a replica that leaves only now, the metadata sets it again
	if partitionEpoch == pr.partitionEpoch {
		ds.answered = ds.answered || pr.progress.Commits
		if ds.answered {
			ds.askAt = now.Add(unrecordedPause)
		}
		return
	}
	shrinks := len(pr.isr) < len(ld.isr)
	*ds = departures{recorded: ds.recorded, unmarked: !pr.progress.Commits && (ds.unmarked || shrinks)}
}
