package metadata

import "slices"

// history summarizes the past elections and replica removals of a partition. The zero value means
// that nothing is known.
//
// Each node builds the history as it applies PartitionChangeRecords. A full PartitionRecord carries
// the history only in gregor's own snapshots and in the trash of deleted topics. Every other
// PartitionRecord resets the history. Such records come from:
//   - a recovery of the metadata
//   - a controller that has found a replica's log to be newer than the metadata
//   - a snapshot written by Apache Kafka or by a release before 0.4.0
type history struct {
	// cleanEpochs is the number of leader epochs in a row, up to the current one, that began with a
	// clean election. An election is clean if it cannot have lost a committed record.
	cleanEpochs int32
	// uncleanEpoch is the last leader epoch that is known to have begun with an unclean election,
	// or 0.
	uncleanEpoch int32
	// removals lists the most recently removed replicas, oldest first, each with the leader epoch
	// after its removal.
	removals []Removal
}

// maxRemovals is how many removed replicas a partition remembers.
const maxRemovals = 8

// CleanSince returns the leader epoch since which all elections are known to be clean. No election
// after the start of that epoch has lost a committed record.
func (p *Partition) CleanSince() int32 { return p.LeaderEpoch - p.history.cleanEpochs }

// UncleanEpoch returns the last leader epoch that is known to have begun with an unclean election,
// or 0. It ignores two kinds of elections that CleanSince treats as unclean:
//   - elections about which nothing is known
//   - the re-election of the last leader, when it returns with its log after a crash
func (p *Partition) UncleanEpoch() int32 { return p.history.uncleanEpoch }

// RemovalEpoch returns the leader epoch that began when the broker was last removed from the
// partition's replicas, or 0 if no removal is known.
func (p *Partition) RemovalEpoch(broker int32) int32 {
	for _, r := range slices.Backward(p.history.removals) {
		if r.BrokerID == broker {
			return r.LeaderEpoch
		}
	}
	return 0
}

// historyAfter returns the history for next, which is the result of applying r to p.
func (p *Partition) historyAfter(r *PartitionChangeRecord, next *Partition) history {
	h := p.history
	switch {
	case r.Leader == NoLeaderChange:
	case p.isCleanElection(r, next):
		h.cleanEpochs++
	default:
		h.cleanEpochs = 0
		if next.RecoveryState == LeaderRecovering && !slices.Contains(slices.Concat(p.ISR, p.ELR, p.LastKnownELR), next.Leader) {
			h.uncleanEpoch = next.LeaderEpoch
		}
	}
	for _, id := range p.Replicas {
		if r.Replicas != nil && !next.IsReplica(id) {
			kept := h.removals[max(len(h.removals)+1-maxRemovals, 0):]
			h.removals = slices.Concat(kept, []Removal{{BrokerID: id, LeaderEpoch: next.LeaderEpoch}})
		}
	}
	return h
}

// isCleanElection reports whether the leader that r elects is known to have all committed records.
//
// If the partition had a leader until now, any successor from the ISR has them. While there is a
// leader, a replica that may have lost records is always removed from the ISR.
//
// If the partition had no leader, an Apache Kafka controller may elect a replica that has lost
// records:
//   - The last member of the ISR stays there even after a power failure.
//   - An eligible leader replica stays eligible even after the loss of its disk.
//
// So for a leaderless partition, the election counts as clean only if r.LeaderComplete is set. The
// controller sets it once it has ruled out both cases.
func (p *Partition) isCleanElection(r *PartitionChangeRecord, next *Partition) bool {
	switch {
	case next.Leader == NoLeader:
		return true // Without a leader, no log changes in this epoch.
	case next.RecoveryState == LeaderRecovering:
		return r.LeaderComplete
	}
	return r.LeaderComplete || p.Leader != NoLeader && p.InISR(next.Leader)
}

// RecordWithHistory is like Record, but includes the history of elections and removals.
func (p *Partition) RecordWithHistory(topic UUID, id int32) *PartitionRecord {
	r := p.Record(topic, id)
	r.CleanEpochs = p.history.cleanEpochs
	r.UncleanEpoch = p.history.uncleanEpoch
	r.Removals = p.history.removals
	return r
}
