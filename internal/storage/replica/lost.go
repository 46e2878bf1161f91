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
	// shown is set once the cluster metadata records that this replica has lost its log. If the
	// replica wins an unclean election after that point, the operator has accepted the data loss.
	// An earlier election does not imply consent, because an Apache Kafka controller may have
	// elected the replica without knowing of the loss.
	shown    bool
	reported bool
}

// noteStart records which replicas this broker had at startup, before their logs are opened. It
// also records whether the metadata refers to a log directory that the broker no longer has. If a
// directory is gone, any replica without a known directory may have lost its log with it.
func (m *Manager) noteStart(steps []*step) {
	absent := false
	for _, s := range steps {
		s.p.sinceStart = true
		absent = absent || m.inAbsentDir(s.to)
	}
	// The metadata names a directory id that this broker has not found. Count the directory as
	// missing only if no directory is offline, because the id of an offline directory may be
	// unreadable.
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

// isOriginal reports whether an empty log is known to be the replica's real log. An empty log could
// also have been created to replace a log that disappeared. That is ruled out in two cases:
//   - The partition has only one replica. The broker replaces a log only if it can refetch the
//     records from another replica.
//   - The log was moved here from another log directory.
func isOriginal(p *Partition, mp *metadata.Partition, l *log.Log) bool {
	return metadata.UUID(l.TopicID()) == p.id && (l.MovedIn() || len(mp.Replicas) == 1)
}

// inAbsentDir reports whether the metadata places this broker's replica in a directory that the
// broker does not have.
func (m *Manager) inAbsentDir(mp *metadata.Partition) bool {
	dir := mp.Dir(m.o.NodeID)
	return !dir.IsReserved() && !m.o.Dirs.HasDir(dir)
}

// mayBeLost is called for a replica whose log was not found. It reports whether the log may have
// been in a log directory that is now missing or offline. It returns false for a replica that was
// assigned to this broker after the process started.
func (m *Manager) mayBeLost(p *Partition, mp *metadata.Partition) bool {
	if !p.sinceStart || isNew(mp) {
		return false
	}
	return m.o.Dirs.DirMayBeMissing() || mp.Dir(m.o.NodeID).IsReserved() && len(m.o.Dirs.Offline()) > 0
}

// isNew reports whether a partition's metadata has not changed since its creation. This broker
// cannot have lost committed records of such a partition during a restart. To hold any, the broker
// would have had to be in the ISR, and its restart would then have raised the partition epoch.
func isNew(mp *metadata.Partition) bool { return mp.LeaderEpoch == 0 && mp.PartitionEpoch == 0 }

// showsLoss reports whether this broker's replica is marked in the metadata as having lost its log.
// An old metadata version without directory ids cannot hold that mark. showsLoss then returns true,
// so that callers do not wait for the mark forever.
func (m *Manager) showsLoss(mp *metadata.Partition) bool {
	return metadata.IsLostDir(mp.Dir(m.o.NodeID)) || m.inAbsentDir(mp) || !m.current.Load().HasDirectories()
}

// mayRefill reports whether a replica whose log has disappeared may get an empty log, and fetch the
// records from the leader. The metadata must record the loss first, so that the new log is not
// mistaken for a complete log after a restart.
func (m *Manager) mayRefill(mp *metadata.Partition) bool {
	me := m.o.NodeID
	otherLeads := mp.Leader != me && mp.Leader != metadata.NoLeader
	// Do not create an empty log while this replica is in the ISR or the ELR. The controller could
	// elect the replica cleanly, and the empty log would erase the partition.
	//
	// But ignore the ELR once the metadata marks the replica's directory as lost. Apache Kafka's
	// controller leaves the replica in the ELR even then, so waiting would not help.
	countedOn := mp.InISR(me) || slices.Contains(mp.ELR, me) && !metadata.IsLostDir(mp.Dir(me))
	return otherLeads && !countedOn && (m.showsLoss(mp) || m.o.AssignDirs == nil)
}

// isGivenUp reports whether the loss of this replica's records has been accepted. That is the case
// if the controller knew that the replica's log is gone, and still made it the leader in an unclean
// election.
func (m *Manager) isGivenUp(p *Partition, mp *metadata.Partition) bool {
	elected := mp.Leader == m.o.NodeID && mp.RecoveryState == metadata.LeaderRecovering
	return elected && (m.showsLoss(mp) || m.losses.wasShown(p))
}

// prepareReplacing removes the checkpoint entries of the replicas that have lost their logs and are
// about to get empty ones. Removing the entries together takes one write per log directory instead
// of one per replica.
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
	// this replica. replaceLost runs again when that metadata change arrives.
	if (!shownNow || mp.Leader != metadata.NoLeader) && !metadata.IsLostDir(dir) && m.reportsDirs() {
		m.placements.report(p.key(), metadata.DirLost)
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

// report adds a lost replica to those that will be logged next. Each replica is logged only once.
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

// reviewLosses logs one error that names the replicas whose logs were newly found missing.
//
// If every replica has its log again and all log directories are online, it also clears the flag
// which says that a whole log directory may be missing (Dirs.DirMayBeMissing).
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
