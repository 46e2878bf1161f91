package replica

import (
	"fmt"
	"slices"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// The remote tier counts as a replica (decision 42). A leader whose log may lack copied records serves nobody until package resume has
// compared the two. Otherwise producers would get offsets that remote records have, and followers would truncate those records.
//
// The wait outlasts crashes, because the metadata says RECOVERING (KIP-704) until the leader's first proposal, and a leader that waits
// makes none. Nobody joins its ISR either, so no clean election can pass the partition on.

// Wait says why a leader waits for the remote tier.
type Wait struct {
	Epoch int32
	Since time.Time
	Sole  bool // the partition has no other replica
	// Restore says that the topic was restored, and that this log has not taken up its remote records. They begin at RestoreStart or later.
	Restore      bool
	RestoreStart int64
}

// hasTier reports whether the topic and this broker have tiered storage.
func (p *Partition) hasTier() bool {
	c := p.config.Load().Log
	return p.manager.o.Tier != nil && c != nil && c.Tiering.Enabled
}

// waitFor returns what a new leader must wait for, or nil.
func (p *Partition) waitFor(l *log.Log, mp *metadata.Partition) *Wait {
	restoring := p.config.Load().Restoring
	if !p.hasTier() && !restoring {
		return nil
	}
	w := &Wait{Epoch: mp.LeaderEpoch, Since: p.manager.now(), Sole: len(mp.Replicas) == 1}
	isEmpty := l.EndOffset() == 0
	// If a leader has written since the last election that could lose records, the comparison was made then.
	isProven := max(l.EpochForOffset(l.EndOffset()-1), 0) >= mp.CleanSince()
	mayLack := mp.RecoveryState == metadata.LeaderRecovering && !isProven || isEmpty && l.StartInDoubt()
	if mayLack && !restoring {
		return w
	}
	// The setting of the restore is not enough, because an operator can remove it too early.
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

// lacksMarkers reports whether a log has continued after remote records, but has not ended their transactions.
func lacksMarkers(l *log.Log) bool {
	return l.HasRemotePart() && len(l.OpenTransactionsBelow(l.LocalStartOffset())) > 0
}

// Waits returns nil unless this broker leads the partition, and serves nothing until Resume is called.
func (p *Partition) Waits() *Wait { return p.role.Load().waits() }

func (r *role) waits() *Wait {
	if r.leader == nil {
		return nil
	}
	return r.leader.wait.Load()
}

// Resume ends the wait of the leader of an epoch. It does nothing if that leader does not wait.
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

// resume returns the leader if its wait has ended. After a crash at any step the log is valid, and the next leader epoch waits again.
func (p *Partition) resume(how log.Resumption, leaderEpoch int32) (*leader, error) {
	p.lockRole()
	defer p.roleMu.Unlock()
	if w := p.Waits(); w == nil || w.Epoch != leaderEpoch {
		return nil, nil
	}
	ld := p.role.Load().leader
	l := ld.log.load()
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
	ld.raise(doubts)
	ld.wait.Store(nil)
	return ld, nil
}

// Continuation returns nil unless this broker leads the partition, and has ended a wait in this leader epoch.
func (p *Partition) Continuation() *log.Continuation {
	if ld := p.role.Load().leader; ld != nil {
		return ld.continued.Load()
	}
	return nil
}

// replaceLog lets the log go on after remote records. Its own records from keepFrom on are set aside.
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
	ld.start = state.End // no request reads it while the leader waits
	ld.mu.Unlock()
	return l.AssignEpoch(ld.epoch, state.End)
}

// endTransactions writes the markers that were lost. A segment is copied only after all its transactions have ended, so no coordinator
// sends them again. If the outcome is unknown, only an abort never shows records that must stay hidden.
func (ld *leader) endTransactions(l *log.Log, how log.Resumption) (cut []log.CutTransaction, err error) {
	end := l.EndOffset()
	for _, producer := range l.OpenTransactionsBelow(how.DecidedBelow) {
		marker := log.Marker{
			ProducerID:       producer.ProducerID,
			ProducerEpoch:    producer.ProducerEpoch,
			CoordinatorEpoch: max(producer.CoordinatorEpoch, 0),
			Commit:           slices.Contains(how.Committed, producer.ProducerID),
		}
		// The line comes first, because nothing names the transaction after a crash behind its marker.
		ld.p.manager.logger.Warn("a transaction was cut, because the end of its log is lost; if it is committed, consumers may get only a part of it",
			"topic", ld.p.topic, "partition", ld.p.index, "producer_id", producer.ProducerID, "producer_epoch", producer.ProducerEpoch,
			"first_offset", producer.CurrentTxnStartOffset, "lost_from", end, "committed", marker.Commit)
		if _, err := l.AppendMarker(marker, ld.epoch); err != nil {
			return nil, err
		}
		cut = append(cut, producer.CutAt(end, marker.Commit))
	}
	return cut, nil
}

// ReportRemoteEpoch tells the controller that the remote tier has records of an epoch that a waiting leader has not passed. The
// controller then raises the leader epoch and the producer ids, as for a log that is newer than the metadata.
func (p *Partition) ReportRemoteEpoch(remote, leaderEpoch int32) {
	p.roleMu.RLock() // so the report of the next role replaces this one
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

// SettleStart is [log.Log.SettleStart], unless the replica has got another log.
func (p *Partition) SettleStart(l *log.Log, examined, start int64, earlier []log.EpochStart) error {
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

// startInDoubt is the answer to whoever would take a doubtful start for the truth. Clients and followers try again.
func (p *Partition) startInDoubt() error {
	return fmt.Errorf("%w: %s: the start of the log has not been compared with the remote tier yet", ErrTierUnavailable, p.subject())
}

// NewestCopy returns the newest record in the remote tier, as far as this broker knows. The replica need have neither a log nor a
// leader. The error is ErrNotLeader without tiered storage, as in Apache Kafka.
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
