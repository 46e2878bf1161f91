package replica

import (
	"slices"

	"gregor/internal/protocol/logreport"
)

// The controller takes a replica out of the ISR whose disk stays full, if the others can take writes without it. Such a follower goes on
// fetching, because the leader's log start may free its space. But as long as it has all records, the leader would take it back, and would
// then commit nothing for replica.lag.time.max.ms. So its fetches name no valid directory, which keeps it out: see leader.hasLog.

// mustStayOut reports whether a follower must not join the ISR, because its disk is full.
func (m *Manager) mustStayOut(p *Partition) bool {
	if !slices.Contains(m.o.Dirs.Full(), [16]byte(p.dir())) {
		return false
	}
	mp := m.metadataOf(p)
	minISR := p.Config().MinInSyncReplicas
	if !m.current.Load().HasELR() {
		minISR = 1 // the controller may not know the value in this broker's file, and would take the replica out again and again
	}
	exhausted := slices.Contains(m.o.Dirs.Exhausted(), [16]byte(p.dir()))
	return mp != nil && !mp.InISR(m.o.NodeID) && len(mp.ISR) >= logreport.NeededBesideFull(p.topic, minISR, exhausted)
}

// reviewFullDisks has those followers tell their leaders again for which mustStayOut has changed. It does not wait.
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
			defer p.wakeClients() // see following
			p.lockRole()
			defer p.roleMu.Unlock()
			if now := p.role.Load(); now.follower == f {
				m.followAgain(p, now)
			}
		}, p.name())
	})
	m.workers.start(r, true)
}
