package replica

import (
	"fmt"
	"slices"
	"sync"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// A replica is lost if it may have had records and its log is gone: a disk is not mounted or was replaced, an entry of log.dirs
// was dropped, or somebody has removed the partition's directory. The log may still exist, and may be the only one. An empty log
// in its place would hand out the same offsets again, and as the leader it would make the other replicas truncate theirs.
//
// So a lost replica gets a new log in two cases only:
//
//   - Another broker leads, and the controller no longer counts on this replica. It is filled from the leader.
//   - The controller knew of the loss, and has elected this replica uncleanly. The operator has given the records up, by a command
//     or with unclean.leader.election.enable.
//
// Otherwise it stays offline, and is whole again when the broker starts with the log back in its place.

// losses are the replicas that are lost.
type losses struct {
	mu       sync.Mutex
	replicas map[*Partition]loss
	unlogged []string // the names of those that wait for the operator
}

type loss struct {
	// shown says that the metadata has shown the loss. A controller of Apache Kafka that does not know of it may elect the
	// replica uncleanly, without the operator.
	shown    bool
	reported bool
}

// noteStart is called with the replicas of the first metadata, before they get their logs. If one of them is in a directory that
// is gone, those whose directory is unknown may have been there too.
func (m *Manager) noteStart(steps []*step) {
	absent := false
	for _, s := range steps {
		s.p.sinceStart = true
		absent = absent || m.inAbsentDir(s.to)
	}
	if absent && len(m.o.Dirs.Offline()) == 0 { // a directory that cannot be read has no id
		m.o.Dirs.RememberMissingDir()
	}
}

// isLost reports whether a replica's log is gone. l is the log that it has now, or nil.
func (m *Manager) isLost(p *Partition, mp *metadata.Partition, l *log.Log) bool {
	if l != nil && (l.EndOffset() > 0 || isOriginal(p, mp, l)) {
		return false // somebody has moved it here, or the controller has not heard of a move yet
	}
	return m.inAbsentDir(mp) || l == nil && m.o.Dirs.Missing(p.name(), p.id)
}

// isOriginal reports whether an empty log is the replica's own, and not one that this broker has made in the place of a lost log. It
// makes those only to fill them from another replica.
func isOriginal(p *Partition, mp *metadata.Partition, l *log.Log) bool {
	return metadata.UUID(l.TopicID()) == p.id && (l.MovedIn() || len(mp.Replicas) == 1)
}

// inAbsentDir reports whether the metadata places this broker's replica in a directory that the broker does not have.
func (m *Manager) inAbsentDir(mp *metadata.Partition) bool {
	dir := mp.Dir(m.o.NodeID)
	return !dir.IsReserved() && !m.o.Dirs.HasDir(dir)
}

// mayBeLost reports whether a replica without a log may have had one of which nothing is left, not even an entry in a
// checkpoint. That cannot be if it is newer than this process.
func (m *Manager) mayBeLost(p *Partition, mp *metadata.Partition) bool {
	if !p.sinceStart || isNew(mp) {
		return false
	}
	return m.o.Dirs.DirMayBeMissing() || mp.Dir(m.o.NodeID).IsReserved() && len(m.o.Dirs.Offline()) > 0
}

// isNew reports whether a partition has not changed since it was created. The restart of a broker changes the partitions in
// which it was in sync.
func isNew(mp *metadata.Partition) bool { return mp.LeaderEpoch == 0 && mp.PartitionEpoch == 0 }

// showsLoss reports whether the metadata says that this broker's replica has lost its log, or has no way to say so.
func (m *Manager) showsLoss(mp *metadata.Partition) bool {
	return metadata.IsLostDir(mp.Dir(m.o.NodeID)) || m.inAbsentDir(mp) || !m.current.Load().HasDirectories()
}

// mayRefill reports whether a lost replica may be filled from the leader. The metadata must show the loss first, because that keeps
// the new log from being mistaken for a complete one: see report_filling.go.
func (m *Manager) mayRefill(mp *metadata.Partition) bool {
	me := m.o.NodeID
	otherLeads := mp.Leader != me && mp.Leader != metadata.NoLeader
	// Apache Kafka's controller leaves a replica eligible when its directory is lost. Nothing more can be done about that.
	countedOn := mp.InISR(me) || slices.Contains(mp.ELR, me) && !metadata.IsLostDir(mp.Dir(me))
	return otherLeads && !countedOn && (m.showsLoss(mp) || m.o.AssignDirs == nil)
}

// isGivenUp reports whether a controller that knew of the loss has elected a lost replica.
func (m *Manager) isGivenUp(p *Partition, mp *metadata.Partition) bool {
	elected := mp.Leader == m.o.NodeID && mp.RecoveryState == metadata.LeaderRecovering
	return elected && (m.showsLoss(mp) || m.losses.wasShown(p))
}

// prepareReplacing writes the checkpoints once for all lost replicas that are about to get a new log, instead of once for each.
func (m *Manager) prepareReplacing(steps []*step) {
	var names []log.Name
	for _, s := range steps {
		if s.p.log.Load() == nil && (m.mayRefill(s.to) || m.isGivenUp(s.p, s.to)) {
			names = append(names, s.p.name())
		}
	}
	m.o.Dirs.PrepareReplacing(names...)
}

// replaceLost returns ErrLogLost unless a lost replica may get a new log.
func (m *Manager) replaceLost(p *Partition, mp *metadata.Partition) error {
	dir, shownNow := mp.Dir(m.o.NodeID), m.showsLoss(mp)
	m.losses.add(p, shownNow)
	switch {
	case m.mayRefill(mp):
		m.logger.Warn("the log of a replica is gone; creating it again from the leader", "topic", p.topic, "partition", p.index, "dir_id", dir.String(), "leader", mp.Leader)
		return nil
	case m.isGivenUp(p, mp):
		m.logger.Warn("the log of a replica is gone, and an unclean election has given it up; the partition begins again", "topic", p.topic, "partition", p.index)
		return nil
	}
	if (!shownNow || mp.Leader != metadata.NoLeader) && !metadata.IsLostDir(dir) && m.o.AssignDirs != nil && m.current.Load().HasDirectories() {
		m.placements.tell(p.key(), m.current.Load().LostDir())
	}
	if mp.Leader == m.o.NodeID || mp.Leader == metadata.NoLeader {
		m.losses.report(p)
	}
	return ErrLogLost
}

// add marks a replica as lost.
func (ls *losses) add(p *Partition, shownNow bool) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.replicas == nil {
		ls.replicas = make(map[*Partition]loss)
	}
	l := ls.replicas[p]
	l.shown = l.shown || shownNow
	ls.replicas[p] = l
	p.lost.Store(true)
}

// wasShown reports whether the metadata has ever shown the loss of a replica.
func (ls *losses) wasShown(p *Partition) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return ls.replicas[p].shown
}

// forget is for a replica that has a log, or that was removed from this broker.
func (ls *losses) forget(p *Partition) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	delete(ls.replicas, p)
	p.lost.Store(false)
}

// report has a replica logged, once.
func (ls *losses) report(p *Partition) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l := ls.replicas[p]
	if !l.reported {
		ls.unlogged = append(ls.unlogged, fmt.Sprintf("%s-%d", p.topic, p.index))
	}
	l.reported = true
	ls.replicas[p] = l
}

// maxNamedLosses is how many partitions one line of the log names.
const maxNamedLosses = 20

// reviewLosses logs the replicas that were found to be lost, in one line. When none is left, a new or missing directory has no
// more consequences.
func (m *Manager) reviewLosses() {
	m.losses.mu.Lock()
	names, left := m.losses.unlogged, len(m.losses.replicas)
	m.losses.unlogged = nil
	m.losses.mu.Unlock()
	if len(names) > 0 {
		slices.Sort(names)
		m.logger.Error("replicas offline: their logs are gone, and no other replica leads to fill them again; mount the disk, put the entry of log.dirs or "+
			"the partition's directory back, and restart the broker; "+
			"to begin anew without their records, run `gregor recover --bootstrap-server HOST:PORT --execute`, or set unclean.leader.election.enable=true",
			"replicas", len(names), "partitions", names[:min(len(names), maxNamedLosses)])
	}
	if left == 0 && m.o.Dirs.DirMayBeMissing() && len(m.o.Dirs.Offline()) == 0 {
		m.o.Dirs.ForgetMissingDir()
	}
}
