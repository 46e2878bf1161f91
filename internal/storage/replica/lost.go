package replica

import (
	"fmt"
	"slices"
	"sync"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
)

// A replica is lost if it may have had records and its log is gone: a disk is not mounted or was
// replaced, an entry of log.dirs was dropped, or the partition's directory was removed. The log may
// still exist, and may be the only copy. An empty log in its place would assign the same offsets
// again, and as the leader it would make the other replicas truncate their logs.
//
// So a lost replica gets a new log in only two cases:
//
//   - Another broker leads, and the controller no longer considers this replica complete. The new
//     log is filled from the leader.
//   - The controller knew of the loss, and has elected this replica uncleanly. The operator has
//     given up the records, with a command or with unclean.leader.election.enable.
//
// Otherwise the replica stays offline. It recovers fully if the broker restarts with the log back
// in place.

// losses tracks the replicas whose logs are lost.
type losses struct {
	mu       sync.Mutex
	replicas map[*Partition]loss
	// unlogged names the lost replicas that need the operator, and that reviewLosses has not logged
	// yet.
	unlogged []string
}

type loss struct {
	// shown is set once the cluster metadata has recorded that the log is lost. From then on, an
	// unclean election of this replica means that the operator has given up its records. An earlier
	// election proves nothing: an Apache Kafka controller may have held it without knowing of the
	// loss.
	shown    bool
	reported bool
}

// noteStart records which replicas this broker had at startup, before their logs are opened. If the
// metadata places a replica in a log directory that is gone, it also records that a directory is
// missing. That matters for replicas whose directory is unknown: they may have been in it too.
func (m *Manager) noteStart(steps []*step) {
	absent := false
	for _, s := range steps {
		s.p.sinceStart = true
		absent = absent || m.inAbsentDir(s.to)
	}
	// The id of an offline directory may be unreadable, so the directory that seems to be gone may
	// only be offline.
	if absent && len(m.o.Dirs.Offline()) == 0 {
		m.o.Dirs.RememberMissingDir()
	}
}

// isLost reports whether a replica's log is gone. l is the log that it has now, or nil.
func (m *Manager) isLost(p *Partition, mp *metadata.Partition, l *log.Log) bool {
	if l != nil && (l.EndOffset() > 0 || isOriginal(p, mp, l)) {
		// The log is here, even if the metadata names another directory. It was moved by hand, or
		// the controller has not learned of a move yet.
		return false
	}
	return m.inAbsentDir(mp) || l == nil && m.o.Dirs.Missing(p.name(), p.id)
}

// isOriginal reports whether an empty log is the replica's real log, rather than a replacement for
// a lost log. A replacement is created to be filled from another replica, so the log of a sole
// replica is original, as is a log that was moved in from another directory.
func isOriginal(p *Partition, mp *metadata.Partition, l *log.Log) bool {
	return metadata.UUID(l.TopicID()) == p.id && (l.MovedIn() || len(mp.Replicas) == 1)
}

// inAbsentDir reports whether the metadata places this broker's replica in a directory that the
// broker does not have.
func (m *Manager) inAbsentDir(mp *metadata.Partition) bool {
	dir := mp.Dir(m.o.NodeID)
	return !dir.IsReserved() && !m.o.Dirs.HasDir(dir)
}

// mayBeLost reports whether a replica without a log may have had a log that vanished without a
// trace, because a whole log directory is missing or offline. This cannot apply to a replica that
// was assigned after this process started.
func (m *Manager) mayBeLost(p *Partition, mp *metadata.Partition) bool {
	if !p.sinceStart || isNew(mp) {
		return false
	}
	return m.o.Dirs.DirMayBeMissing() || mp.Dir(m.o.NodeID).IsReserved() && len(m.o.Dirs.Offline()) > 0
}

// isNew reports whether a partition has not changed since it was created. A broker's restart
// changes every partition in whose ISR the broker was, so an earlier process cannot have held
// committed records of a new partition.
func isNew(mp *metadata.Partition) bool { return mp.LeaderEpoch == 0 && mp.PartitionEpoch == 0 }

// showsLoss reports whether the metadata records that this broker's replica has lost its log. It
// also returns true if the metadata version has no directory ids, and so cannot record a loss.
func (m *Manager) showsLoss(mp *metadata.Partition) bool {
	return metadata.IsLostDir(mp.Dir(m.o.NodeID)) || m.inAbsentDir(mp) || !m.current.Load().HasDirectories()
}

// mayRefill reports whether a replica whose log has disappeared may get an empty log, and fetch the
// records from the leader. The metadata must record the loss first, so that the new log is not
// mistaken for a complete log after a restart.
func (m *Manager) mayRefill(mp *metadata.Partition) bool {
	me := m.o.NodeID
	otherLeads := mp.Leader != me && mp.Leader != metadata.NoLeader
	// While the replica is in the ISR or the ELR, the controller may elect it cleanly, and an empty
	// log would then erase the partition. The exception is Apache Kafka's controller, which keeps a
	// replica in the ELR even after its directory was reported as lost. Waiting longer would not
	// change that.
	countedOn := mp.InISR(me) || slices.Contains(mp.ELR, me) && !metadata.IsLostDir(mp.Dir(me))
	return otherLeads && !countedOn && (m.showsLoss(mp) || m.o.AssignDirs == nil)
}

// isGivenUp reports whether the controller has made this replica the leader, although it knew that
// the replica's log is gone. Such an election gives up the log's records.
func (m *Manager) isGivenUp(p *Partition, mp *metadata.Partition) bool {
	elected := mp.Leader == m.o.NodeID && mp.RecoveryState == metadata.LeaderRecovering
	return elected && (m.showsLoss(mp) || m.losses.wasShown(p))
}

// prepareReplacing writes the checkpoints once for all lost replicas that are about to get a new
// log, instead of once for each.
func (m *Manager) prepareReplacing(steps []*step) {
	var names []ident.TopicPartition
	for _, s := range steps {
		if s.p.log.Load() == nil && (m.mayRefill(s.to) || m.isGivenUp(s.p, s.to)) {
			names = append(names, s.p.name())
		}
	}
	m.o.Dirs.PrepareReplacing(names...)
}

// replaceLost decides whether a replica whose log has disappeared may get a new, empty log. It
// returns ErrLogLost if not.
func (m *Manager) replaceLost(p *Partition, mp *metadata.Partition) error {
	dir, shownNow := mp.Dir(m.o.NodeID), m.showsLoss(mp)
	m.losses.add(p, shownNow)
	switch {
	case m.mayRefill(mp):
		m.logger.Warn("the log of a replica is gone; creating it again from the leader",
			"topic", p.topic, "partition", p.index, "dir_id", dir.String(), "leader", mp.Leader)
		return nil
	case m.isGivenUp(p, mp):
		m.logger.Warn("the log of a replica is gone, and an unclean election has given it up; the partition begins again",
			"topic", p.topic, "partition", p.index)
		return nil
	}
	// Report the loss, so that the controller takes the leadership and the ISR membership away from
	// this replica. The resulting metadata change calls replaceLost again.
	if (!shownNow || mp.Leader != metadata.NoLeader) && !metadata.IsLostDir(dir) && m.reportsDirs() {
		m.placements.report(p.key(), m.current.Load().LostDir())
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

// wasShown reports whether the cluster metadata has ever recorded that this replica has lost its
// log.
func (ls *losses) wasShown(p *Partition) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return ls.replicas[p].shown
}

// forget clears the loss of a replica that has a log again, or that was removed from this broker.
func (ls *losses) forget(p *Partition) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	delete(ls.replicas, p)
	p.lost.Store(false)
}

// report queues a lost replica for the error message of reviewLosses, unless it was queued before.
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

// maxNamedLosses is the largest number of partitions that the error message about lost logs lists.
const maxNamedLosses = 20

// reviewLosses logs the newly lost replicas in one message. When no lost replica remains, it clears
// the note that a log directory may be missing.
func (m *Manager) reviewLosses() {
	m.losses.mu.Lock()
	names, left := m.losses.unlogged, len(m.losses.replicas)
	m.losses.unlogged = nil
	m.losses.mu.Unlock()
	if len(names) > 0 {
		slices.Sort(names)
		m.logger.Error(
			"replicas offline: their logs are gone, and no other replica leads to fill them again; mount the disk, put the entry of log.dirs or "+
				"the partition's directory back, and restart the broker; "+
				"to begin anew without their records, run `gregor recover --bootstrap-server HOST:PORT --execute`, or set unclean.leader.election.enable=true",
			"replicas", len(names), "partitions", names[:min(len(names), maxNamedLosses)])
	}
	if left == 0 && m.o.Dirs.DirMayBeMissing() && len(m.o.Dirs.Offline()) == 0 {
		m.o.Dirs.ForgetMissingDir()
	}
}
