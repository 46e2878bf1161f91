package replica

import (
	"fmt"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/producer"
)

// The remote tier counts as a replica (decision 42). A leader whose log may lack records that the
// tier contains serves no requests until package resume has compared the two. Otherwise producers
// would be assigned offsets that remote records already have, and followers would truncate those
// records.
//
// The wait survives crashes, because the metadata marks the leader as RECOVERING (KIP-704) until
// its first ISR proposal, and a waiting leader makes no proposal. For the same reason no follower
// joins the ISR, so no clean election can bypass the wait.

// hasTier reports whether the topic and this broker have tiered storage.
func (p *Partition) hasTier() bool {
	c := p.config.Load().Log
	return p.manager.o.Tier != nil && c != nil && c.Tiering.Enabled
}

// waitFor returns a TierWait if a new leader must compare its log with the remote tier before it
// serves requests, and otherwise nil.
func (p *Partition) waitFor(l *log.Log, mp *metadata.Partition) *log.TierWait {
	restoring := p.config.Load().Restoring
	if !p.hasTier() && !restoring {
		return nil
	}
	w := &log.TierWait{Epoch: mp.LeaderEpoch, Since: p.manager.now(), Sole: len(mp.Replicas) == 1}
	isEmpty := l.EndOffset() == 0
	// If the log has a record from after the last unclean election, the leader that wrote the
	// record has already compared its log with the remote tier.
	isProven := max(l.EpochForOffset(l.EndOffset()-1), 0) >= mp.CleanSince()
	mayLack := mp.RecoveryState == metadata.LeaderRecovering && !isProven || isEmpty && l.StartInDoubt()
	if mayLack && !restoring {
		return w
	}
	// Check topic.Restored too, because an operator can remove the restore setting from the topic
	// too early.
	image := p.manager.current.Load()
	topic := image.TopicByID(p.id)
	if (restoring || topic != nil && topic.Restored) && (isEmpty || lacksMarkers(l)) {
		restore, _ := image.Restoring(p.topic)
		w.Restore = true
		w.RestoreStart = restore.Starts[p.index]
		return w
	}
	return nil
}

// lacksMarkers reports whether transactions that began in the remote part of the log are still
// open.
func lacksMarkers(l *log.Log) bool {
	return l.HasRemotePart() && len(l.OpenTransactionsBelow(l.LocalStartOffset())) > 0
}

// Waits returns the reason why this leader serves no requests until Resume is called. It returns
// nil if the replica is not a waiting leader.
func (p *Partition) Waits() *log.TierWait { return p.role.Load().waits() }

func (r *role) waits() *log.TierWait {
	if r.leader == nil {
		return nil
	}
	return r.leader.wait.Load()
}

// Resume applies the result of the comparison with the remote tier, and lets the leader serve
// requests. It does nothing unless the leader of leaderEpoch is waiting.
func (p *Partition) Resume(how log.Resumption, leaderEpoch int32) error {
	_, err := OnDisk(p, func() (none struct{}, err error) {
		ld, err := p.resume(how, leaderEpoch)
		if ld != nil {
			p.manager.watch(ld)
			ld.advance()
			p.noteTiered()
			p.advanced()
		}
		return none, err
	})
	return err
}

// resume does the disk work of Resume, and returns the leader if it has ended the wait. After a
// crash at any step the log is valid, and the next leader waits again.
func (p *Partition) resume(how log.Resumption, leaderEpoch int32) (*leader, error) {
	p.lockRole()
	defer p.roleMu.Unlock()
	if w := p.Waits(); w == nil || w.Epoch != leaderEpoch {
		return nil, nil
	}
	ld := p.role.Load().leader
	l := ld.log.Load()
	if how.After != nil {
		if err := ld.replaceLog(l, *how.After, how.KeepFrom); err != nil {
			return nil, err
		}
	}
	if l.EndOffset() == 0 {
		if err := l.SettleStart(0, 0, nil); err != nil {
			return nil, err
		}
	}
	end := l.EndOffset()
	cut, err := ld.endTransactions(l, how)
	if err != nil {
		return nil, err
	}
	mp := p.manager.metadataOf(p)
	doubts, err := p.appendMissedMarkers(l, mp, openTransactions(l, mp), ld.epoch)
	if err != nil {
		return nil, err
	}
	if err := l.UnmarkOlderCopy(); err != nil {
		return nil, err
	}
	ld.continued.Store(&log.Continuation{Compared: !how.Uncompared, End: end, Cut: cut})
	ld.raiseDoubts(doubts)
	ld.wait.Store(nil)
	return ld, nil
}

// Continuation returns the result of the comparison with the remote tier, or nil unless this broker
// leads and was resumed in this leader epoch.
func (p *Partition) Continuation() *log.Continuation {
	if ld := p.role.Load().leader; ld != nil {
		return ld.continued.Load()
	}
	return nil
}

// replaceLog makes the log continue after the remote records. Its local records from keepFrom
// onwards are set aside.
func (ld *leader) replaceLog(l *log.Log, state log.RemoteState, keepFrom int64) error {
	if n := len(state.Epochs); n > 0 && state.Epochs[n-1].Epoch >= ld.epoch {
		return fmt.Errorf("the remote records of %s have leader epoch %d, and the partition is only at %d",
			ld.p.subject(), state.Epochs[n-1].Epoch, ld.epoch)
	}
	if keepFrom < l.EndOffset() {
		if err := l.TruncateAndKeepAll(keepFrom, "the remote tier had newer records, but not these"); err != nil {
			return err
		}
	}
	if err := l.ContinueAfter(state); err != nil {
		return err
	}
	ld.mu.Lock()
	ld.start = state.End // No request reads ld.start while the leader waits.
	ld.mu.Unlock()
	return l.AssignEpoch(ld.epoch, state.End)
}

// endTransactions writes the markers that were lost with the end of the log. A segment is copied
// only after all its transactions have ended, so no coordinator will send these markers again. A
// transaction with an unknown outcome is aborted, because a commit could expose aborted records.
func (ld *leader) endTransactions(l *log.Log, how log.Resumption) (cut []producer.CutTransaction, err error) {
	end := l.EndOffset()
	for _, producer := range l.OpenTransactionsBelow(how.DecidedBelow) {
		marker := log.Marker{
			ProducerID:       producer.ProducerID,
			ProducerEpoch:    producer.ProducerEpoch,
			CoordinatorEpoch: max(producer.CoordinatorEpoch, 0),
			Commit:           slices.Contains(how.Committed, producer.ProducerID),
		}
		// Log before writing the marker. After a crash between the two steps, the transaction would
		// otherwise be cut without any warning.
		ld.p.manager.logger.Warn(
			"a transaction was cut, because the end of its log is lost; if it is committed, consumers may get only a part of it",
			"topic", ld.p.topic, "partition", ld.p.index, "producer_id", producer.ProducerID, "producer_epoch", producer.ProducerEpoch,
			"first_offset", producer.CurrentTxnStartOffset, "lost_from", end, "committed", marker.Commit)
		if _, err := l.AppendMarker(marker, ld.epoch); err != nil {
			return nil, err
		}
		cut = append(cut, producer.CutAt(end, marker.Commit))
	}
	return cut, nil
}

// ReportRemoteEpoch reports to the controller that the remote tier has records whose leader epoch
// is not below the waiting leader's epoch. The controller then raises the leader epoch and the
// producer ids, as it does for a log that is newer than the metadata.
func (p *Partition) ReportRemoteEpoch(remote, leaderEpoch int32) {
	// The lock keeps this report from overwriting the report of the next role.
	p.roleMu.RLock()
	defer p.roleMu.RUnlock()
	m := p.manager
	if w := p.Waits(); w == nil || w.Epoch != leaderEpoch || m.o.ReportLogs == nil {
		return
	}
	report := p.report(p.log.Load(), leaderEpoch)
	report.HighestEpoch = max(remote, leaderEpoch+1)
	if m.reports.set(p, report) {
		m.wake()
	}
}

// SettleStart calls [log.Log.SettleStart] on l. It returns ErrStorage if l is no longer the
// replica's log.
func (p *Partition) SettleStart(l *log.Log, examined, start int64, earlier []logfile.EpochStart) error {
	_, err := OnDisk(p, func() (none struct{}, err error) {
		p.roleMu.RLock()
		defer p.roleMu.RUnlock()
		if p.log.Load() != l {
			return none, p.errorf(ErrStorage)
		}
		return none, l.SettleStart(examined, start, earlier)
	})
	p.noteTiered()
	p.wakeAll()
	return err
}

// startInDoubt returns the retriable error for a request that depends on the log start offset,
// while that offset has not been checked against the remote tier.
func (p *Partition) startInDoubt() error {
	return fmt.Errorf("%w: %s: the start of the log has not been compared with the remote tier yet", ErrTierUnavailable, p.subject())
}

// NewestCopy returns the newest record in the remote tier, as far as this broker knows. The replica
// need have neither a log nor a leader. The error is ErrNotLeader without tiered storage, as in
// Apache Kafka.
func (p *Partition) NewestCopy() (OffsetInfo, error) {
	if !p.hasTier() {
		return noOffset, p.errorf(ErrNotLeader)
	}
	offset, epoch, err := p.manager.o.Tier.Newest(p.topic, p.id, p.index)
	if err != nil {
		return noOffset, p.errorf(ErrOffsetNotAvailable)
	}
	return OffsetInfo{offset, -1, epoch}, nil
}
