package replica

import (
	"slices"

	"gregor/internal/protocol/logreport"
)

// If a replica's disk stays full, the controller removes it from the ISR, provided that the other
// replicas can accept writes without it. The follower keeps fetching, because a higher log start
// from the leader may free space. But while the follower has all records, the leader would add it
// to the ISR again, and the next append would stall commits for replica.lag.time.max.ms. The
// follower therefore sends an invalid directory id in its fetches, which makes it ineligible (see
// leader.hasLog).

// mustStayOut reports whether a follower must not join the ISR, because its disk is full.
func (m *Manager) mustStayOut(p *Partition) bool {
	if !slices.Contains(m.o.Dirs.Full(), [16]byte(p.dir())) {
		return false
	}
	mp := m.metadataOf(p)
	minISR := p.Config().MinInSyncReplicas
	if !m.current.Load().HasELR() {
		// Without ELR the controller may not know the min.insync.replicas in this broker's
		// properties file. If the two disagreed, the replica would join the ISR and be removed
		// again and again.
		minISR = 1
	}
	exhausted := slices.Contains(m.o.Dirs.Exhausted(), [16]byte(p.dir()))
	return mp != nil && !mp.InISR(m.o.NodeID) && len(mp.ISR) >= logreport.NeededBesideFull(p.topic, minISR, exhausted)
}

// reviewFullDisks restarts each follower whose eligibility for the ISR has changed because of a
// full disk (see mustStayOut), so that its next fetch informs the leader. It does not wait for the
// restarts.
func (m *Manager) reviewFullDisks() {
	if !m.anyStaysOut.Swap(false) && len(m.o.Dirs.Full()) == 0 {
		return
	}
	r := &round{}
	m.All(func(p *Partition) {
		f := p.role.Load().follower
		if f == nil {
			return
		}
		if f.staysOut {
			m.anyStaysOut.Store(true)
		}
		if f.staysOut == m.mustStayOut(p) || p.diskHangs() {
			return
		}
		r.add(laneKey{dir: p.dir()}, func() {
			defer p.wakeClients() // A follower with a full disk serves no clients.
			p.lockRole()
			defer p.roleMu.Unlock()
			if now := p.role.Load(); now.follower == f {
				m.restartFollower(p, now)
			}
		}, p.name())
	})
	m.workers.start(r, true)
}
