package replica

import (
	"errors"
	"fmt"

	"gregor/internal/storage/log"
)

// This file implements the last step of a move to another log directory: closing the replica's log,
// and opening the future log in its place. Clients notice only a pause. During this switch:
//   - Requests that would change the log or the move have to wait.
//   - Reads hold no lock. A read that finds the log closed is repeated.
//   - Retention does not wait. What it deletes from the old log is deleted from the new log later.

// errLogLostInSwitch means that replacing a log with its copy in another directory has failed
// halfway. The replica has neither log until the broker restarts.
var errLogLostInSwitch = errors.New("the old log is closed, and its copy is not open")

// errMoveEnded says that the move was cancelled, or that the replica no longer has the log that was
// copied.
var errMoveEnded = errors.New("the move has ended")

// finishMove replaces the log with the future log, if the future log has caught up. It returns true
// if the move between log directories has ended, with or without success.
func (m *Manager) finishMove(p *Partition, l *log.Log) (done bool, err error) {
	moved, err := m.switchLogs(p, l)
	if p.placedEarly.Swap(false) && moved == nil && !errors.Is(err, errLogLostInSwitch) {
		m.placements.report(p.key(), p.dir())
	}
	switch {
	case errors.Is(err, errLogLostInSwitch):
		m.logger.Error("replica offline: its move to another log directory failed; restart the broker to finish it",
			"topic", p.topic, "partition", p.index, "error", err.Error())
		m.loseLog(p, l, err)
		return true, nil
	case errors.Is(err, errMoveEnded):
		return true, nil
	case moved == nil:
		return false, err
	}
	// Report the new directory to the controller. The exception is a replica that has lost its log.
	// Its directory in the metadata must stay LOST until a leader has answered one of its fetches,
	// so noteAnswer sends the report later.
	if m.o.AssignDirs != nil && p.refill.Load() != refillUnanswered {
		m.placements.report(p.key(), m.o.Dirs.DirOf(moved))
	}
	// The switch has synced all records. Those of the only copy may still wait for a sync that was
	// asked of the old log while it was closing.
	if ld := p.role.Load().leader; ld != nil {
		ld.advance()
	}
	p.advanced()
	return true, nil
}

// reportStuckSwitch handles a move between log directories whose target disk hangs while the future
// log is replacing the old log. It tells the controller that the replica is already on the hung
// disk, so that the controller elects another leader.
//
// Reporting the new directory early is safe even if the broker then crashes. It restarts with the
// old log, or with the new one if the old log was already renamed for deletion.
func (m *Manager) reportStuckSwitch(p *Partition) {
	target, mp := p.switchingTo.Load(), m.metadataOf(p)
	if target == nil || !target.watchdog.Hung() || mp == nil || m.o.AssignDirs == nil {
		return
	}
	if mp.Dir(m.o.NodeID) == p.dir() && mp.InISR(m.o.NodeID) {
		p.placedEarly.Store(true)
		m.placements.report(p.key(), target.id)
	}
}

// loseLog takes the replica p offline because its log l is unusable. It does nothing if p has been
// removed, or no longer uses l.
func (m *Manager) loseLog(p *Partition, l *log.Log, why error) {
	// Keep the replica from becoming a leader or a follower during this call. The code for a role
	// change reads p.log several times, so the log must not disappear halfway through.
	defer m.lockReplica(p)()
	if p.log.Load() == l && !p.role.Load().gone {
		p.noteOffline(why)
		m.offline(p)
	}
}

// switchLogs replaces l with its future log, and returns the new log. It returns nil if the switch
// is not possible yet.
func (m *Manager) switchLogs(p *Partition, l *log.Log) (*log.Log, error) {
	if !p.futureMu.TryLock() {
		// Another goroutine is working on the future log. Try again later instead of waiting,
		// because that goroutine may be stuck on an unrelated disk.
		return nil, nil
	}
	defer p.futureMu.Unlock()
	// A concurrent becomeLeader keeps using the log without holding roleMu. Take epochMu to wait
	// for it, so that the log is not closed while in use.
	p.epochMu.RLock()
	defer p.epochMu.RUnlock()
	p.lockRole() // blocks appends and changes of the role
	defer p.roleMu.Unlock()
	r := p.role.Load()
	f := m.o.Dirs.Future(p.topic, p.index)
	if p.log.Load() != l || r.gone || r.offline || f == nil {
		return nil, errMoveEnded
	}
	p.switchingTo.Store(m.diskWith(m.o.Dirs.DirOf(f)))
	defer p.switchingTo.Store(nil)
	// Copy the records that were appended while the caller flushed the future log, now that
	// appends, truncations and DeleteRecords are blocked. Otherwise a log that gets a record more
	// often than its disk can sync would never move. If more than two chunks are missing, let the
	// future log catch up without the lock, so that clients never wait long for copying.
	err := alignFuture(l, f)
	for chunks := 0; chunks < 2 && err == nil; chunks++ {
		_, err = m.copyChunk(l, f)
	}
	if err != nil || f.EndOffset() != l.EndOffset() {
		return nil, err
	}
	moved, err := m.moves.promote(p.topic, p.index)
	if err != nil && m.o.Dirs.Get(p.topic, p.index) != l {
		return nil, fmt.Errorf("%w: %w", errLogLostInSwitch, err)
	}
	if err != nil {
		return nil, err
	}
	if r.leader != nil {
		r.leader.switchTo(moved)
	}
	p.useLog(moved)
	if r.follower != nil {
		m.restartFollower(p, r)
	}
	return moved, nil
}

// restartFollower restarts a follower's fetching, for example after its log has moved to another
// directory. The fetcher for the replica's current disk takes over, and sends the leader a fresh
// fetch position. The follower object is replaced, so that a late response to an earlier fetch is
// not appended. roleMu is held for writing.
func (m *Manager) restartFollower(p *Partition, old *role) {
	next := *old
	next.follower = &follower{
		p:          p,
		leader:     old.follower.leader,
		epoch:      old.follower.epoch,
		cleanSince: old.follower.cleanSince,
		staysOut:   m.mustStayOut(p),
	}
	next.follower.pendingReverse.Store(old.follower.pendingReverse.Load())
	p.role.Store(&next)
	m.fetchers.Remove(old.follower)
	m.startFetching(next.follower)
}

// switchTo makes the leader use the log that was moved to another directory. Follower fetches may
// have advanced the old log's high watermark during the switch. The new log takes over that value,
// so that the high watermark never goes back. Holding ld.mu blocks further advances until the new
// log is in place.
func (ld *leader) switchTo(moved *log.Log) {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	moved.SetHighWatermark(ld.log.Load().HighWatermark())
	ld.log.Store(moved)
}

// awaitSwitch reports whether the caller should retry a request once after it has failed with err.
// That is the case for log.ErrClosed, because a move between log directories closes the log
// briefly. awaitSwitch then waits until the new log is open. If the log was closed for another
// reason, the retry just fails again.
func (p *Partition) awaitSwitch(err error) (repeat bool) {
	if !errors.Is(err, log.ErrClosed) {
		return false
	}
	p.roleMu.RLock()
	defer p.roleMu.RUnlock()
	return true
}
