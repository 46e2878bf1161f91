package metadata

// A partition may miss the marker of a transaction while its topic is in the trash, when `gregor
// recover` rebuilds the metadata, or in an unclean election (docs/decisions/0044).

// PresentSince returns the leader epoch at which the partition was last restored from the trash or
// rebuilt by `gregor recover`. It returns 0 if neither has happened.
func (p *Partition) PresentSince() int32 {
	if p.Comeback == nil {
		return p.RecoveredEpoch
	}
	return max(p.RecoveredEpoch, p.Comeback.LeaderEpoch)
}

// doubtedEpoch returns the latest leader epoch at which the partition may have missed transaction
// markers, or 0 if there is none. A transaction from an earlier epoch that looks open in the log
// may really have ended, so its coordinator must be asked.
func (p *Partition) doubtedEpoch() int32 {
	c := p.Comeback
	// When a deleted topic is restored, its first election is recorded as unclean even if nothing
	// was lost. Ignore that election, unless the outcomes of transactions were lost or the operator
	// has accepted a loss.
	if c != nil && !c.EndsLost && !c.LossAccepted && p.UncleanEpoch() <= c.LeaderEpoch+1 {
		return max(p.RecoveredEpoch, c.DoubtedEpoch)
	}
	return max(p.PresentSince(), p.UncleanEpoch())
}
