package replica

import (
	"context"
	"errors"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// If damage is found at startup, the log is not opened, and its replica is offline. If another
// replica is complete, the broker reports the damaged replica as lost, so that it cannot be
// elected. Then the file is repaired, the log is opened, and the replica follows. If no other
// replica has matching records, the whole replica is copied again. While no other replica is
// complete, the damaged replica stays offline and unchanged, because it may hold the only copy of
// some records.

// maxRepairedRanges is how many ranges of a log are repaired before the whole replica is copied
// instead. Each repair needs another recovery of the log.
const maxRepairedRanges = 32

// repairClosed takes the next step in repairing a replica whose log is too damaged to be opened.
func (m *Manager) repairClosed(ctx context.Context, p *Partition) {
	r, now := m.repairOf(p)
	if !now {
		return
	}
	cause := m.o.Dirs.Broken(p.topic, p.index)
	if cause == nil || p.log.Load() != nil || p.role.Load().gone {
		m.repairs.broken.remove(p)
		return
	}
	ids, mp := m.sources(p)
	if !m.hasOtherCompleteReplica(ids, mp) {
		return
	}
	if m.isLeaderOrElectable(mp) || !metadata.IsLostDir(mp.Dir(m.o.NodeID)) {
		r.until = m.now()
		m.reportLost(p, r)
		return
	}
	d, found := log.DamageOf(cause)
	if !found || r.repairedRanges >= maxRepairedRanges {
		m.replaceBroken(p, d, cause)
		return
	}
	r.until = m.now() // no pause before the next range
	err := m.repairRange(ctx, p, d)
	if err == nil {
		r.repairedRanges++
		_, err = m.o.Dirs.Reopen(p.topic, p.index)
		if next, again := log.DamageOf(err); again && next.File == d.File && next.Position == d.Position {
			err = errors.Join(log.ErrNoFit, err)
		}
	}
	switch {
	case ctx.Err() != nil:
	case err == nil:
		m.useRepaired(p)
	case errors.Is(err, log.ErrNoFit), errors.Is(err, errShort): // do not wait for more committed records
		m.replaceBroken(p, d, err)
	case errors.Is(err, log.ErrCorrupt): // the next range is damaged too
	default:
		r.until = m.now().Add(repairPause)
		r.logOnce(m, p, d, err)
	}
}

// reportLost tells the controller that the replica is lost.
func (m *Manager) reportLost(p *Partition, r *repairState) {
	if r.leaving || !m.reportsDirs() {
		return
	}
	m.logger.Error("replica damaged; it is offline until it is repaired from another one", "topic", p.topic, "partition", p.index)
	m.leave(p, r)
}

// repairRange overwrites a range with the records of another replica. If nothing intact follows the
// range, it is removed, and the follower fetches the records.
func (m *Manager) repairRange(ctx context.Context, p *Partition, d log.Damage) error {
	fill := func(records []byte) (bool, error) { return m.o.Dirs.RepairClosed(p.topic, p.index, d, records) }
	if d.Tail() {
		_, err := fill(nil)
		return err
	}
	return m.repairDamage(ctx, p, d, fill)
}

// useRepaired gives a replica its role after its log was opened.
func (m *Manager) useRepaired(p *Partition) {
	defer m.lockReplica(p)()
	mp := m.metadataOf(p)
	if mp == nil || p.role.Load().gone {
		return
	}
	m.openLog(p, mp)
	if p.log.Load() == nil {
		return
	}
	m.logger.Warn("damaged replica repaired", "topic", p.topic, "partition", p.index)
	m.backInService(p, mp)
}

// replaceBroken replaces a log that cannot be repaired with an empty one, to be fetched from the
// leader again.
func (m *Manager) replaceBroken(p *Partition, d log.Damage, cause error) {
	defer m.lockReplica(p)()
	ids, mp := m.sources(p)
	if p.log.Load() != nil || p.role.Load().gone || !m.hasOtherCompleteReplica(ids, mp) || m.isLeaderOrElectable(mp) {
		return
	}
	m.logger.Error("copying a damaged replica again from another one",
		"topic", p.topic, "partition", p.index, "file", d.File, "offset", d.Offset, "error", cause.Error())
	m.recreate(p, mp)
}
