package replica

import (
	"slices"

	"gregor/internal/metadata"
)

// become makes the replica a leader or a follower, as the metadata says. If the controller is
// comparing the replicas' logs, it also queues a report of the log end offset.
func (p *Partition) become(m *Manager, mp *metadata.Partition) {
	p.inISR.Store(mp.InISR(m.o.NodeID))
	p.oldReplicaStays.Store(keepsOldReplica(mp))
	p.adding.Store(slices.Contains(mp.Adding, m.o.NodeID) && !mp.InISR(m.o.NodeID))
	p.takeRole(m, mp)
	// Report the log end offset to the controller only after the replica's old role has ended.
	// Otherwise a late append could extend the log after the report, and the controller would
	// compare the replicas by an outdated length.
	m.noteForReport(p, mp)
}

// takeRole changes the replica's role to match the metadata, and wakes the requests that wait on
// the old role. The caller holds lockReplica.
func (p *Partition) takeRole(m *Manager, mp *metadata.Partition) {
	old := p.role.Load()
	switch {
	case p.log.Load() == nil, p.leaving.Load() && mp.Leader != m.o.NodeID:
		p.resign(m, &role{leaderID: mp.Leader, leaderEpoch: mp.LeaderEpoch, offline: true})
	case isAhead(p.log.Load(), mp):
		// The log contains a leader epoch that the metadata does not know, so the metadata was
		// restored from an older copy. Neither role is safe. As a leader, the replica would write
		// an earlier epoch after a later epoch. As a follower, it would truncate records that were
		// committed.
		if old.leaderEpoch < 0 {
			m.logger.Warn("the log is newer than the metadata; the replica waits until the controller has raised the leader epoch. "+
				"If it does not, put the newer metadata back, or see `gregor recover --config FILE`",
				"topic", p.topic, "partition", p.index, "log_epoch", p.log.Load().LatestEpoch(), "leader_epoch", mp.LeaderEpoch)
		}
		p.resign(m, &role{leaderID: metadata.NoLeader, leaderEpoch: mp.LeaderEpoch, ahead: true})
	case mp.Leader == m.o.NodeID && old.leader != nil && old.leaderEpoch == mp.LeaderEpoch:
		old.leader.update(mp)
		old.leader.advance()
		p.reviewNearest()
		return
	case mp.Leader == m.o.NodeID:
		p.becomeLeader(m, mp)
	case old.follower != nil && old.leaderEpoch == mp.LeaderEpoch:
		return
	default:
		f := &follower{p: p, leader: mp.Leader, epoch: mp.LeaderEpoch, cleanSince: mp.CleanSince(), staysOut: m.mustStayOut(p)}
		p.resign(m, &role{follower: f, leaderID: mp.Leader, leaderEpoch: mp.LeaderEpoch})
		_ = f.prepareMirrored(p.log.Load(), mp) // The fetcher tries again, and reports the error.
		m.startFetching(f)
	}
	p.advanced()
}

// becomeLeader begins a leader epoch. It stores the epoch's start offset in the log before any
// append. So followers can look the epoch up even if it never gets a record.
func (p *Partition) becomeLeader(m *Manager, mp *metadata.Partition) {
	p.epochMu.Lock()
	defer p.epochMu.Unlock()
	l := p.log.Load()
	isRetry := p.role.Load().failedToLead
	// End the old role before reading the log end offset, at which the new leader epoch starts.
	// Otherwise a fetcher or a producer could still append, and followers would later truncate at a
	// wrong offset. The temporary role set here accepts no appends.
	previous := p.endRole(m, &role{leaderID: metadata.NoLeader, leaderEpoch: mp.LeaderEpoch, continues: p.role.Load().leader})
	sameLeadership := previous != nil && !p.isDeposed(previous) &&
		previous.log.Load() == l && m.o.SpansEpochs != nil && m.o.SpansEpochs(p.topic)
	if !sameLeadership {
		p.announceEnd(m, previous)
	}
	mirrored := m.mirroredOf(p.id)
	start, end := l.StartOffset(), l.EndOffset()
	obstacle := p.prepareMirrored(l, mirrored, mp)
	setAside := end - max(start, l.EndOffset())
	var doubts []*Doubt
	err := obstacle
	if !mustRetry(obstacle) {
		doubts, err = p.beginEpoch(l, mp, mirrored)
	}
	if err != nil {
		if !isRetry {
			m.logger.Error("cannot begin a leader epoch; the partition is offline",
				"topic", p.topic, "partition", p.index, "error", err.Error())
		}
		p.noteOffline(err)
		// A log that has failed is opened again instead.
		triesAgain := l.Err() == nil
		p.swapRole(&role{leaderID: mp.Leader, leaderEpoch: mp.LeaderEpoch, offline: true, failedToLead: triesAgain})
		if triesAgain {
			m.repairs.closed.add(p)
		}
		if sameLeadership {
			p.announceEnd(m, previous)
		}
		return
	}
	p.acceptHole(m, l)
	ld := newLeader(p, l, mp)
	ld.mirrored = mirrored
	ld.mirrorObstacle = obstacle
	ld.setAside = setAside
	ld.raiseDoubts(doubts)
	if sameLeadership {
		ld.leadership = previous.leadership
		ld.leadership.newest.Store(ld)
	}
	// Publish the leader role last, because clients can append from this moment. Three things must
	// be done by then:
	//   - The start offset of the epoch is stored.
	//   - Transaction markers that the log has missed are written.
	//   - Transactions whose outcome is unknown are recorded (see Doubt).
	p.swapRole(&role{leader: ld, leaderID: mp.Leader, leaderEpoch: mp.LeaderEpoch})
	ld.advance()
	if !sameLeadership && m.o.OnLeader != nil {
		m.o.OnLeader(p.topic, p.index, ld.epoch, p)
	}
}

// resign ends the current role and starts the next one.
func (p *Partition) resign(m *Manager, next *role) { p.announceEnd(m, p.endRole(m, next)) }

// endRole stops leading or following, and installs the next role. It returns the old leader state,
// or nil if the replica did not lead. Unlike resign, it does not call the OnResign callback.
func (p *Partition) endRole(m *Manager, next *role) *leader {
	old := p.swapRole(next)
	if old.follower != nil {
		m.fetchers.Remove(old.follower)
	}
	if old.leader != nil {
		old.leader.resign()
	}
	return old.leader
}

// announceEnd calls OnResign for a leader that has resigned. It does nothing if resigned is nil.
func (p *Partition) announceEnd(m *Manager, resigned *leader) {
	if resigned != nil && m.o.OnResign != nil {
		m.o.OnResign(p.topic, p.index, resigned.epoch)
	}
}

// swapRole installs the next role, and returns the old role. Every append and truncation holds
// roleMu for reading, and checks the role under that lock. So a change of the log either finishes
// before the swap, or sees the new role and is refused.
func (p *Partition) swapRole(next *role) *role {
	p.lockRole()
	defer p.roleMu.Unlock()
	next.otherLeaders = p.role.Load().otherLeaders
	if next.leaderID != p.nodeID && next.leaderID != metadata.NoLeader {
		next.otherLeaders++
	}
	old := p.role.Swap(next)
	p.noteTiered()
	return old
}

// lockRole locks roleMu for writing, which blocks appends. It also flushes the appends that wait
// for an fsync, because they move the log end only when they are flushed. The log end is therefore
// final when lockRole returns.
func (p *Partition) lockRole() {
	p.roleMu.Lock()
	if l := p.log.Load(); l != nil {
		l.FlushPending()
	}
}

// flushed is called after the log has synced more records to disk. With flush.messages, the log
// end offset advances at the sync and not at the append. So the leader reacts as if the records had
// just been appended, and a follower confirms them. A leader with the only copy commits them.
func (p *Partition) flushed() {
	switch r := p.role.Load(); {
	case r.leader != nil:
		r.leader.appended(0)
	case r.follower != nil:
		p.manager.fetchers.Flushed(r.follower)
	}
}

// ISR returns the in-sync replicas as the leader knows them; nil if this broker does not lead.
func (p *Partition) ISR() []int32 {
	ld, err := p.leaderIn(NoEpoch)
	if err != nil {
		return nil
	}
	ld.mu.Lock()
	defer ld.mu.Unlock()
	return slices.Clone(ld.isr)
}
