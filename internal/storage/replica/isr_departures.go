package replica

import (
	"slices"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// When a follower dies, the controller removes it from the ISR, and records a metadata.Departure.
// The controller assumes that the follower still has all committed records, until the leader says
// otherwise. So if the leader has died at the same time, the follower may lead when it returns.
//
// A leader that is still alive must correct that assumption before it commits anything without the
// follower. It sends AlterPartition with the unchanged ISR. It then waits until the controller has
// recorded that the follower may lack committed records (Departure.Behind).
//
// The request also carries an upper bound of the committed offsets. The bound tells the controller
// which records the follower had when it left the ISR.

// departures tracks what a leader still has to report to the controller about the replicas that
// have left the ISR. leader.mu guards it.
type departures struct {
	// recorded lists the replicas that have left the ISR, as recorded in the metadata.
	recorded []metadata.Departure

	// unmarked is set if a replica has left the ISR, but the controller has not yet recorded that
	// it may lack committed records (Departure.Behind).
	unmarked bool
	// lacksEnd is set if a replica has left the ISR, and the leader has not yet told the controller
	// where that replica's committed records end.
	lacksEnd bool
	// answered is set if the controller has answered the leader's report on replicas outside the
	// ISR, but has written no metadata record for it. Such a controller does not track these
	// replicas, so the leader stops holding back the high watermark for them.
	answered bool
	// askAt is the earliest time at which the leader may send another AlterPartition request just
	// to report on replicas that have left the ISR.
	askAt time.Time
}

// unrecordedPause is the pause between two AlterPartition requests to a controller that does not
// track which replicas have left the ISR. The leader keeps repeating the request, because a
// controller that does track them may take over.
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

// inheritedEnd returns how far the high watermark may advance while the ISR is smaller than
// min.insync.replicas. It may then advance only over records of earlier leader epochs. The result
// is -1 if some follower has not fetched yet. ld.mu is held.
//
// Freezing the high watermark completely could cause a deadlock:
//  1. After a crash, the stored high watermark is too low.
//  2. The records above it can be neither uploaded to tiered storage nor deleted.
//  3. So a follower with a full disk cannot free space, and never rejoins the ISR.
func (ld *leader) inheritedEnd() int64 {
	end := ld.start
	// Every replica must have the records, not only the ISR, because any replica may be elected.
	for _, r := range ld.remote {
		end = min(end, r.endOffset)
	}
	if end <= ld.log.Load().HighWatermark() {
		return end
	}
	// For each replica that leaves the ISR, the controller records an end offset. Elections assume
	// that the replica has not helped to commit any record beyond that offset. So the high
	// watermark must not pass these offsets, with two exceptions:
	//   - The controller has no offset for the replica yet. The offset will be at least the start
	//     of this leader epoch (ld.start), and the result never exceeds ld.start anyway.
	//   - The controller knows that the replica lacks committed records (Behind). Its offset
	//     matters only if min.insync.replicas cannot be reached without the replica.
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

// endInLog returns the offset up to which the leader's log matches the log of a replica that has
// left the ISR. The result may be below that replica's end offset (d.EndOffset), because the
// replica may have uncommitted records of a former leader.
//
// Log.EndOffsetForEpoch cannot be used here, because it may read the disk, and ld.mu is held.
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

// reportProgress sends an AlterPartition request that leaves the ISR unchanged, if the leader has
// something else to report: its own recovery, or news about replicas that have left the ISR. It
// does nothing while another AlterPartition request is outstanding. ld.mu is held.
func (ld *leader) reportProgress(now time.Time, todo *effects) {
	if ld.owesProgress() && ld.proposed == nil && !now.Before(ld.departures.askAt) {
		todo.proposal = ld.propose(ld.isr, false)
	}
}

// progress returns an upper bound of the committed offsets, which the leader sends with
// AlterPartition. The bound is the larger of the high watermark and the start offset of this
// leader's epoch. A new leader's high watermark may be too low, but earlier leaders cannot have
// committed anything beyond that start offset. ld.mu is held.
func (ld *leader) progress(isr []int32) logreport.Progress {
	end := max(ld.log.Load().HighWatermark(), ld.start)
	return logreport.Progress{EndOffset: end, LastEpoch: ld.log.Load().EpochForOffset(end - 1), Commits: len(isr) >= ld.minISR()}
}

// progressAccepted is called when the controller has accepted an AlterPartition request. It updates
// what the leader still has to report about replicas that have left the ISR. It must run before the
// new ISR is stored. ld.mu is held.
func (ld *leader) progressAccepted(pr *proposal, partitionEpoch int32, now time.Time) {
	ds := &ld.departures
	// The controller now knows the end offsets of the replicas that have left the ISR. If this
	// request has removed another replica, the next metadata update sets lacksEnd again.
	ds.lacksEnd = false
	// If the partition epoch is unchanged, the controller has accepted the request without writing
	// anything to the metadata log.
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
