package replica

import (
	"fmt"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/producer"
)

// A new leader may lack records that are already in the remote store, for example after an unclean
// election. It then serves no requests until it has compared its log with the store (see package
// resume and docs/decisions/0042-the-store-counts-as-a-replica.md). Otherwise new records would
// reuse the offsets of remote records, and followers would truncate the older records.
//
// A crash cannot bypass the comparison. The metadata marks the leader as RECOVERING (KIP-704) until
// its first AlterPartition request, which it sends only after the comparison. Without that request
// no follower joins the ISR, so no follower can take over in a clean election.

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
	// The log needs no comparison with the remote store if it has a record from after the last
	// unclean election. The leader that wrote that record has already made the comparison.
	isProven := max(l.EpochForOffset(l.EndOffset()-1), 0) >= mp.CleanSince()
	mayLack := mp.RecoveryState == metadata.LeaderRecovering && !isProven || isEmpty && l.StartInDoubt()
	if mayLack && !restoring {
		return w
	}
	// The leader must wait if its topic is being restored from the remote store. The topic setting
	// remote.log.restore says so, but an operator may remove it too early. So check topic.Restored
	// as well.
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

// Resume lets a new leader of a tiered partition serve requests, once its log has been compared
// with the remote store. The first argument is the result of that comparison. Resume does nothing
// unless this replica is still waiting as the leader in leaderEpoch.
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

// resume does the disk work of [Partition.Resume]. If necessary, it makes the local log continue
// after the last remote record, and ends transactions whose markers were lost. It returns nil if
// this replica is not waiting as the leader in leaderEpoch.
//
// A crash at any step leaves a valid log, and the next leader starts over.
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
	doubts, err := p.appendMissedMarkers(l, mp, ld.mirrored, openTransactions(l, mp, ld.mirrored), ld.epoch)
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

// Continuation returns what this leader found when it compared its log with the remote store before
// serving requests. It returns nil if this broker is not the leader, or if no comparison has
// finished in this leader epoch.
func (p *Partition) Continuation() *log.Continuation {
	if ld := p.role.Load().leader; ld != nil {
		return ld.continued.Load()
	}
	return nil
}

// replaceLog makes the log continue after the last record in the remote tier. Local records from
// offset keepFrom onwards are removed from the log, but saved on disk for the operator.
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
	// It is safe to move the start of the leader epoch, because this leader serves no requests yet.
	ld.start = state.End
	ld.mu.Unlock()
	return l.AssignEpoch(ld.epoch, state.End)
}

// endTransactions ends the transactions whose records are in the remote tier, but whose markers
// were lost with the local log. No coordinator will send these markers again, because a segment is
// uploaded only after all its transactions have ended.
//
// If the outcome of a transaction is unknown, it is aborted, because a commit could expose aborted
// records.
func (ld *leader) endTransactions(l *log.Log, how log.Resumption) (cut []producer.CutTransaction, err error) {
	if ld.mirrored.Follows() {
		return nil, nil // The mirror fetches the markers again, at their own offsets.
	}
	end := l.EndOffset()
	for _, producer := range l.OpenTransactionsBelow(how.DecidedBelow) {
		marker := log.Marker{
			ProducerID:       producer.ProducerID,
			ProducerEpoch:    producer.ProducerEpoch,
			CoordinatorEpoch: max(producer.CoordinatorEpoch, 0),
			Commit:           slices.Contains(how.Committed, producer.ProducerID),
		}
		// Warn before writing the marker. In the other order, a crash between the two steps would
		// end an incomplete transaction without any warning.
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

// ReportRemoteEpoch is called when a new leader finds remote records whose leader epoch is at least
// as high as its own. The cluster metadata must then be older than the data in the remote store.
// ReportRemoteEpoch tells the controller, which raises the leader epoch and the next producer id.
func (p *Partition) ReportRemoteEpoch(remote, leaderEpoch int32) {
	// Block leadership changes until the report about this log is queued for the controller.
	// Otherwise a leadership change could queue a newer report first, and this outdated report
	// would replace it.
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

// SettleStart sets the start offset of l after the caller has checked it against the remote tier.
// See [log.Log.SettleStart] for the arguments. It returns ErrStorage if l is no longer the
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

// NewestCopy returns the offset of the newest record in the remote tier, as far as this broker
// knows. It works even if the replica has no log or the partition has no leader. Without tiered
// storage it returns ErrNotLeader, as Apache Kafka does.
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
