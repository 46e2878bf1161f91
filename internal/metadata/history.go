package metadata

import "slices"

// history is what the changes of a partition prove about its logs. The zero value proves nothing.
//
// Each node derives it from the PartitionChangeRecords. Only the PartitionRecords of a snapshot and of the trash carry it. Any other
// PartitionRecord begins a new history: that of a recovery, that of a controller which has found a log that is newer than the metadata,
// and that in a snapshot of Apache Kafka or of an older release.
type history struct {
	cleanEpochs  int32     // how many of the latest leader epochs have begun without the risk of losing a committed record
	uncleanEpoch int32     // see UncleanEpoch
	removals     []Removal // the latest removed replicas, the oldest first, each with the leader epoch after its removal
}

// maxRemovals is how many removed replicas a partition remembers.
const maxRemovals = 8

// CleanSince returns the leader epoch since which all elections are known to be clean. The present leader has every record that was
// committed in the log of the leader of that epoch, or of a later one.
func (p *Partition) CleanSince() int32 { return p.LeaderEpoch - p.history.cleanEpochs }

// UncleanEpoch returns the last leader epoch that is known to have begun with an unclean election; 0 if none is. Unlike CleanSince it
// passes over the elections about which nothing is known, and those of a last leader that returns after a crash with its log.
func (p *Partition) UncleanEpoch() int32 { return p.history.uncleanEpoch }

// RemovalEpoch returns the leader epoch that began with the latest removal of a broker's replica; 0 if none is known.
func (p *Partition) RemovalEpoch(broker int32) int32 {
	for _, r := range slices.Backward(p.history.removals) {
		if r.BrokerID == broker {
			return r.LeaderEpoch
		}
	}
	return 0
}

// historyAfter returns the history of next, which a record has made of p.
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

// isCleanElection reports whether a new leader epoch begins with all committed records.
//
// While a partition has a leader, every controller takes a replica that may have lost records out of the ISR. So a successor from the
// ISR is complete. That does not hold for a partition without a leader: Apache Kafka keeps the last member of the ISR through a power
// failure, and an eligible leader replica through the loss of its disk. There it takes the word of a controller that checks both.
func (p *Partition) isCleanElection(r *PartitionChangeRecord, next *Partition) bool {
	switch {
	case next.Leader == NoLeader:
		return true // no log changes in this epoch
	case next.RecoveryState == LeaderRecovering:
		return r.LeaderComplete
	}
	return r.LeaderComplete || p.Leader != NoLeader && p.InISR(next.Leader)
}

// RecordWithHistory is Record with the history.
func (p *Partition) RecordWithHistory(topic UUID, id int32) *PartitionRecord {
	r := p.Record(topic, id)
	r.CleanEpochs = p.history.cleanEpochs
	r.UncleanEpoch = p.history.uncleanEpoch
	r.Removals = p.history.removals
	return r
}
