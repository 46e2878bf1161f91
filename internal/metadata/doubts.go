package metadata

// A transaction may have missed its marker if the metadata has lacked its partition for a time, or after an unclean election (decision 44).

// PresentSince returns the leader epoch since which the partition has been neither in the trash nor recovered.
func (p *Partition) PresentSince() int32 {
	if p.Comeback == nil {
		return p.RecoveredEpoch
	}
	return max(p.RecoveredEpoch, p.Comeback.LeaderEpoch)
}

// doubtedEpoch returns the leader epoch below which an open transaction may still wait for the ruling of its coordinator, or 0.
func (p *Partition) doubtedEpoch() int32 {
	c := p.Comeback
	// The first election after the trash counts as unclean, but EndsLost says whether it was.
	if c != nil && !c.EndsLost && !c.LossAccepted && p.UncleanEpoch() <= c.LeaderEpoch+1 {
		return max(p.RecoveredEpoch, c.DoubtedEpoch)
	}
	return max(p.PresentSince(), p.UncleanEpoch())
}
