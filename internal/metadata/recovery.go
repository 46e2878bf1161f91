package metadata

// Recovery is the trace of the last gregor recover in a partition. The lost metadata may have lacked the partition for a time, so a
// transaction from before may have missed its marker (decision 44).
type Recovery struct {
	LeaderEpoch int32 // all records from before the recovery have a lower one
	TimeMs      int64
}

func recoveryOf(r *PartitionRecord) *Recovery {
	if r.RecoveredEpoch == 0 {
		return nil
	}
	return &Recovery{LeaderEpoch: r.RecoveredEpoch, TimeMs: r.RecoveredMs}
}

// doubtedEpoch returns the leader epoch below which an open transaction may still wait for the ruling of its coordinator, or 0.
func (p *Partition) doubtedEpoch() (epoch int32) {
	if c := p.Comeback; c != nil {
		epoch = c.DoubtedEpoch
		if c.EndsLost || c.LossAccepted {
			epoch = c.LeaderEpoch
		}
	}
	if p.Recovery != nil {
		epoch = max(epoch, p.Recovery.LeaderEpoch)
	}
	return epoch
}
