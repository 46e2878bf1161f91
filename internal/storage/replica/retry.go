package replica

import (
	"context"
	"errors"
	"maps"
	"slices"

	"gregor/internal/storage/log"
)

// A replica can be offline although its disk works, because the disk was full or no file descriptor
// was free when the log was created, opened or truncated. Opening the log is then retried once a
// second. If the first retry fails and another replica is in sync, the leadership moves to that
// replica.

// openLater schedules another try to open a replica's log.
func (m *Manager) openLater(p *Partition) {
	m.repairs.mu.Lock()
	defer m.repairs.mu.Unlock()
	if m.repairs.closed == nil {
		m.repairs.closed = make(map[*Partition]struct{})
	}
	m.repairs.closed[p] = struct{}{}
}

func (m *Manager) toOpen() []*Partition {
	m.repairs.mu.Lock()
	defer m.repairs.mu.Unlock()
	return slices.SortedFunc(maps.Keys(m.repairs.closed), (*Partition).compare)
}

func (m *Manager) forgetClosed(p *Partition) {
	m.repairs.mu.Lock()
	defer m.repairs.mu.Unlock()
	delete(m.repairs.closed, p)
}

// openAgain tries to open a replica's log.
func (m *Manager) openAgain(ctx context.Context, p *Partition) {
	r, now := m.repairOf(p)
	if !now || ctx.Err() != nil {
		return
	}
	// A log with this name may now belong to a newer topic.
	if p.role.Load().gone {
		m.forgetClosed(p)
		return
	}
	// If the log is not broken, it has not been created yet, and there is nothing to reopen.
	if m.o.Dirs.Broken(p.topic, p.index) != nil {
		if _, err := m.o.Dirs.Reopen(p.topic, p.index); err != nil {
			if errors.Is(err, log.ErrCorrupt) {
				m.forgetClosed(p)
				m.noteBroken(p, err)
				return
			}
			m.stillOffline(p, r, err)
			return
		}
	}
	err := m.takeBack(p)
	if errors.Is(err, log.ErrCorrupt) {
		m.forgetClosed(p)
		m.noteBroken(p, err)
	} else if err != nil {
		m.stillOffline(p, r, err)
	}
}

// takeBack tries to give an offline replica its log and its role again.
func (m *Manager) takeBack(p *Partition) error {
	defer m.lockReplica(p)()
	_, mp := m.sources(p)
	if mp == nil || p.log.Load() != nil || p.role.Load().gone || !slices.Contains(mp.Replicas, m.o.NodeID) {
		m.forgetClosed(p)
		return nil
	}
	defer m.reviewLosses()
	l, err := m.findLog(p, mp)
	// Retrying cannot find a lost log. Report the loss to the controller, and wait for a change of
	// the partition.
	if errors.Is(err, ErrLogLost) {
		m.forgetClosed(p)
		p.become(m, mp)
		return nil
	}
	if err == nil {
		err = l.FlushRecovered()
	}
	if err != nil {
		return err
	}
	p.use(l)
	m.forgetClosed(p)
	m.logger.Info("partition online again", "topic", p.topic, "partition", p.index, "log_end", l.EndOffset())
	m.backInService(p, mp)
	return nil
}

// stillOffline handles a failed attempt to open a log. If another replica has all acknowledged
// records, it reports this replica as lost, so that the controller moves the leadership.
func (m *Manager) stillOffline(p *Partition, r *repairState, cause error) {
	p.noteOffline(cause)
	if text := cause.Error(); text != r.lastLogged && !errors.Is(cause, log.ErrNoSpace) {
		r.lastLogged = text
		m.logger.Warn("partition still offline; trying again every second", "topic", p.topic, "partition", p.index, "error", text)
	}
	ids, mp := m.sources(p)
	if !r.leaving && m.o.AssignDirs != nil && m.current.Load().HasDirectories() && m.hasOtherCompleteReplica(ids, mp) && m.isLeaderOrElectable(mp) {
		m.leave(p, r)
	}
}
