package replica

import (
	"slices"

	"gregor/internal/protocol/logreport"
)

// If a follower's disk stays full, the controller removes the follower from the ISR, provided that
// the other replicas can accept writes without it. The follower keeps fetching, because learning a
// higher log start offset may let it free space.
//
// As long as nothing is produced, the follower is caught up, so the leader would add it back to the
// ISR. The follower could not write the next record, and would stall commits for
// replica.lag.time.max.ms. So the follower sends an invalid directory id in its fetches. That makes
// the leader keep the follower out of the ISR (see leader.hasLog).

// mustStayOut reports whether a follower must not join the ISR, because its disk is full.
func (m *Manager) mustStayOut(p *Partition) bool {
	if !slices.Contains(m.o.Dirs.Full(), [16]byte(p.dir())) {
		return false
	}
	mp := m.metadataOf(p)
	minISR := p.Config().MinInSyncReplicas
	if !m.current.Load().HasELR() {
		// Without ELR, the controller may not know the min.insync.replicas in this broker's
		// properties file, so assume 1. If the broker and the controller used different values, the
		// replica would join the ISR and be removed again and again.
		minISR = 1
	}
	exhausted := slices.Contains(m.o.Dirs.Exhausted(), [16]byte(p.dir()))
	return mp != nil && !mp.InISR(m.o.NodeID) && len(mp.ISR) >= logreport.NeededBesideFull(p.topic, minISR, exhausted)
}

// reviewFullDisks updates this broker's followers after a disk has filled up or regained space. A
// follower on a full disk tells the leader, in its fetches, to keep it out of the ISR. If a
// follower must now start or stop doing so, it is restarted in the background.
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
