package metadata

// A partition may have missed the marker of a transaction if it was absent from the metadata for a
// time, or after an unclean election (docs/decisions/0044).

// PresentSince returns the leader epoch since which the partition has been in the metadata without
// a break: it has not been in the trash, and has not been rebuilt by gregor recover.
func (p *Partition) PresentSince() int32 {
	if p.Comeback == nil {
		return p.RecoveredEpoch
	}
	return max(p.RecoveredEpoch, p.Comeback.LeaderEpoch)
}

// doubtedEpoch returns the leader epoch below which an open transaction may have missed its marker,
// so that its coordinator must be asked for the result. It returns 0 if there is no such doubt.
func (p *Partition) doubtedEpoch() int32 {
	c := p.Comeback
	// The first election after a restore from the trash is recorded as unclean, even if nothing was
	// lost. So ignore that election, unless transaction results were lost or the operator has
	// accepted a loss.
	if c != nil && !c.EndsLost && !c.LossAccepted && p.UncleanEpoch() <= c.LeaderEpoch+1 {
		return max(p.RecoveredEpoch, c.DoubtedEpoch)
	}
	return max(p.PresentSince(), p.UncleanEpoch())
}
