package replica

import (
	"errors"

	"gregor/internal/log"
)

// The last step of a move to another log directory closes the replica's log and opens the copy in its place. Clients notice only a
// pause. Whatever changes the log holds roleMu, and so waits for the switch. Reads hold no lock; one that meets the closed log is
// repeated.

// finishMove replaces the log with the future log, if that is complete.
func (m *Manager) finishMove(p *Partition, l *log.Log) (bool, error) {
	p.lockRole() // blocks appends and changes of the role
	r := p.role.Load()
	f := m.o.Dirs.Future(p.topic, p.index)
	if p.log.Load() != l || r.gone || r.offline || f == nil {
		p.roleMu.Unlock()
		return true, nil
	}
	err := follow(l, f)
	if err != nil || f.EndOffset() != l.EndOffset() {
		p.roleMu.Unlock()
		return false, err
	}
	moved, err := m.o.Dirs.Promote(p.topic, p.index)
	if err != nil && m.o.Dirs.Get(p.topic, p.index) == l {
		p.roleMu.Unlock()
		return false, err
	}
	if err != nil {
		p.roleMu.Unlock()
		m.logger.Error("replica offline: its move to another log directory failed; restart the broker to finish it",
			"topic", p.topic, "partition", p.index, "error", err.Error())
		p.noteOffline(err)
		m.offline(p)
		return true, nil
	}
	if r.leader != nil {
		r.leader.switchTo(moved)
	}
	p.use(moved)
	if r.follower != nil {
		m.followers.tellAgain(r.follower) // with the new directory; the role is still locked, so this cannot affect the next role
	}
	p.roleMu.Unlock()
	if m.o.AssignDirs != nil {
		m.placements.tell(p.key(), m.o.Dirs.DirOf(moved))
	}
	p.advanced()
	return true, nil
}

// switchTo continues with the copy of the leader's log. Followers have fetched while the copy was opened, and the records that this
// has committed are acknowledged. So the copy takes the last high watermark of the old log, which mu keeps from moving.
func (ld *leader) switchTo(moved *log.Log) {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	moved.SetHighWatermark(ld.log.HighWatermark())
	ld.log.store(moved)
}

// awaitSwitch reports whether a request has failed because the log was closed, and should be repeated once. If a move has closed it,
// the replica has the new log when this returns. Otherwise the request fails again.
func (p *Partition) awaitSwitch(err error) (repeat bool) {
	if !errors.Is(err, log.ErrClosed) {
		return false
	}
	p.roleMu.RLock()
	defer p.roleMu.RUnlock()
	return true
}
