package replica

import (
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// DirsFailed takes the replicas of failed log directories offline. Their waiting requests end, and
// reads and appends get ErrStorage. The next heartbeat tells the controller, which elects other
// leaders. The replicas return when the broker restarts with a repaired directory.
//
// The other directories stay in use. A log that has failed in a healthy directory is opened again.
func (m *Manager) DirsFailed() {
	m.publishing.Lock()
	defer m.publishing.Unlock()
	n := 0
	r := &round{}
	m.All(func(p *Partition) {
		l := p.log.Load()
		if l == nil || l.Err() == nil {
			return
		}
		r.add(laneKey{dir: p.dir()}, func() { m.logFailed(p, l) }, p.name())
		if m.o.Dirs.Broken(p.topic, p.index) == nil {
			n++
		}
	})
	m.workers.run(r, m.o.DiskTimeout)
	if n > 0 {
		m.logger.Error("replicas offline: their log directory has failed", "replicas", n)
	}
}

// logFailed takes a replica offline if l is still its log and has failed. The caller holds
// lockReplica.
func (m *Manager) logFailed(p *Partition, l *log.Log) {
	if l == nil || p.log.Load() != l || l.Err() == nil {
		return
	}
	p.noteOffline(l.Err())
	m.offline(p)
	if m.o.Dirs.Broken(p.topic, p.index) != nil {
		m.repairs.closed.add(p)
	}
}

// offline takes a replica offline: it stops leading or following, and releases its log.
func (m *Manager) offline(p *Partition) {
	r := p.role.Load()
	p.resign(m, &role{leaderID: r.leaderID, leaderEpoch: r.leaderEpoch, offline: true})
	p.releaseLog()
	p.advanced()
}

// mayBeInFailedDir reports whether an in-sync replica's log may be in a failed log directory. That
// is possible if the metadata does not say which directory has the log. Creating an empty log
// elsewhere would then lose acknowledged records.
func (m *Manager) mayBeInFailedDir(mp *metadata.Partition) bool {
	if !mp.Dir(m.o.NodeID).IsReserved() || !mp.InISR(m.o.NodeID) || isNew(mp) {
		return false
	}
	return len(m.o.Dirs.Offline()) > 0
}
