package replica

import (
	"context"
	"errors"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// A log that is found to be damaged at startup is not opened, so its replica is offline. It is
// repaired in these steps:
//
//  1. Wait until another replica is complete. Until then the damaged log stays unchanged, because
//     it may hold the only copy of some records.
//  2. Report the damaged replica to the controller as lost, so that it cannot be elected.
//  3. Repair the file with records from another replica, open the log, and become a follower. If no
//     replica has matching records, fetch the whole log again instead.

// maxRepairedRanges limits how many damaged regions of one log are repaired individually, because
// each repair runs log recovery again. A log with more damage is fetched again in full.
const maxRepairedRanges = 32

// repairClosed works on a replica whose log is too damaged to be opened. It is called repeatedly,
// and each call performs one of the steps listed at the top of this file.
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
	r.until = m.now() // if the log has more damage, repair it without a pause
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
	case errors.Is(err, log.ErrNoFit), errors.Is(err, errShort): // no replica can fill the gap right now
		m.replaceBroken(p, d, err)
	case errors.Is(err, log.ErrCorrupt): // the log has more damage, which the next call repairs
	default:
		r.until = m.now().Add(repairPause)
		r.logOnce(m, p, d, err)
	}
}

// reportLost tells the controller that this replica has lost its log, so that it is not elected.
func (m *Manager) reportLost(p *Partition, r *repairState) {
	if r.leaving || !m.reportsDirs() {
		return
	}
	m.logger.Error("replica damaged; it is offline until it is repaired from another one", "topic", p.topic, "partition", p.index)
	m.leave(p, r)
}

// repairRange overwrites the damaged region d of a log with records from another replica. If no
// intact data follows the region, it cuts the region off instead, and normal replication fetches
// the records again.
func (m *Manager) repairRange(ctx context.Context, p *Partition, d log.Damage) error {
	fill := func(records []byte) (bool, error) { return m.o.Dirs.RepairClosed(p.topic, p.index, d, records) }
	if d.Tail() {
		_, err := fill(nil)
		return err
	}
	return m.repairDamage(ctx, p, d, fill)
}

// useRepaired puts a replica back in service, as leader or follower, after its log was repaired.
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
