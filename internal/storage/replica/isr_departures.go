package replica

import (
	"slices"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// The controller removes a dead follower from the ISR without knowing whether the leader is still
// alive, and records that as a metadata.Departure. If the leader is dead too, the follower has all
// committed records, and may lead when it returns. The controller can rely on this because a leader
// commits nothing new until every departure is marked as Behind. To get the marks, the leader
// proposes its unchanged ISR.
//
// Each proposal also carries an upper bound of the committed offsets, from which the controller
// learns which records a replica had when it left.

// departures tracks what a leader still has to report to the controller about the replicas that
// have left the ISR. leader.mu guards it.
type departures struct {
	// recorded lists the replicas that have left the ISR, as recorded in the metadata.
	recorded []metadata.Departure

	// unmarked is set if the controller has not yet marked one of these replicas as Behind, that
	// is, as possibly lacking committed records.
	unmarked bool
	// lacksEnd is set if the controller does not know yet up to which offset one of these replicas
	// had the committed records.
	lacksEnd bool
	// answered is set if the controller has accepted that the leader commits again, but has written
	// no metadata record, because it does not track the replicas that left the ISR.
	answered bool
	// askAt is the earliest time for the next proposal of an unchanged ISR.
	askAt time.Time
}

// unrecordedPause is the interval at which a leader repeats its AlterPartition request if the
// controller does not record which replicas have left the ISR (metadata.Departure). The next active
// controller may record that.
const unrecordedPause = 2 * time.Second

func departuresOf(mp *metadata.Partition) departures {
	ds := departures{recorded: mp.Departures}
	for _, d := range mp.Departures {
		ds.unmarked = ds.unmarked || !d.Behind
		ds.lacksEnd = ds.lacksEnd || !d.HasEnd()
	}
	return ds
}

// holdCommits reports whether the high watermark must not move, because the controller still
// assumes that a replica which has left the ISR has all committed records.
func (ds *departures) holdCommits() bool { return ds.unmarked && !ds.answered }

// inheritedEnd returns the offset up to which a leader whose ISR is below min.insync.replicas may
// commit records of earlier epochs, or -1 if some follower has not fetched yet. ld.mu is held.
//
// After a crash the stored high watermark may be too low. Records above it are neither tiered nor
// deleted, so without this exception a follower with a full disk would never get the space to catch
// up.
func (ld *leader) inheritedEnd() int64 {
	end := ld.start
	// Every replica must have the records, not only the ISR, because any replica may be elected.
	for _, r := range ld.remote {
		end = min(end, r.endOffset)
	}
	if end <= ld.log.Load().HighWatermark() {
		return end
	}
	// The controller records an end offset for each replica that leaves the ISR, and elections
	// assume that no commit beyond it has relied on that replica. So each recorded end offset
	// limits the new high watermark. An end offset that is not recorded yet will not be below
	// ld.start. A replica that is marked as Behind is a limit only if it is needed to reach
	// min.insync.replicas.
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

// endInLog returns the offset up to which the departed replica's records match this log. The
// departure's end offset may lie in the uncommitted tail of a former leader, where this log has
// records of later epochs. endInLog avoids Log.EndOffsetForEpoch, which may read the disk, because
// ld.mu is held.
func (ld *leader) endInLog(d metadata.Departure) int64 {
	last := d.LastEpoch
	if last < 0 {
		last = d.LeaderEpoch
	}
	for _, e := range ld.log.Load().Epochs() {
		if e.Epoch > last {
			return min(d.EndOffset, e.Start)
		}
	}
	return d.EndOffset
}

// owesProgress reports whether the leader must send AlterPartition even with an unchanged ISR: to
// declare that it has recovered, or to update the controller's records of the replicas that left
// the ISR. ld.mu is held.
func (ld *leader) owesProgress() bool {
	return ld.recovering || ld.departures.lacksEnd || ld.departures.unmarked && len(ld.isr) >= ld.minISR()
}

// reportProgress proposes the unchanged ISR, if the controller needs a progress report and no other
// proposal is outstanding. ld.mu is held.
func (ld *leader) reportProgress(now time.Time, todo *effects) {
	if ld.owesProgress() && ld.proposed == nil && !now.Before(ld.departures.askAt) {
		todo.proposal = ld.propose(ld.isr, false)
	}
}

// progress returns the upper bound of the committed offsets that is sent with a proposal. The high
// watermark of a new leader may be too low, but everything that earlier leaders have committed is
// below the start of its epoch. ld.mu is held.
func (ld *leader) progress(isr []int32) logreport.Progress {
	end := max(ld.log.Load().HighWatermark(), ld.start)
	return logreport.Progress{EndOffset: end, LastEpoch: ld.log.Load().EpochForOffset(end - 1), Commits: len(isr) >= ld.minISR()}
}

// progressAccepted updates ld.departures after the controller has accepted a proposal. It must run
// before the new ISR is stored. ld.mu is held.
func (ld *leader) progressAccepted(pr *proposal, partitionEpoch int32, now time.Time) {
	ds := &ld.departures
	// If this proposal removes a replica, the next metadata update sets lacksEnd again.
	ds.lacksEnd = false
	// An unchanged partition epoch means that the controller has written no record.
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
