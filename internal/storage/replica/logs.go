package replica

import (
	"errors"
	"fmt"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/log/logio"
)

// This file finds or creates a log for each replica that the metadata assigns to this broker, and
// deals with logs that are no longer assigned.

// openLog opens or creates the log of a replica. If that fails, the replica stays offline. A
// corrupt log is then queued for repair, and a failure that may be temporary is retried.
func (m *Manager) openLog(p *Partition, mp *metadata.Partition) {
	l, err := m.findLog(p, mp)
	if err == nil {
		if err = l.FlushRecovered(); err == nil {
			p.useLog(l)
			return
		}
	}
	if errors.Is(err, ErrLogLost) {
		return // Opening is retried when the partition's metadata next changes.
	}
	p.noteOffline(err)
	// A full disk is logged once for the directory, and not for each replica.
	if !errors.Is(err, log.ErrNoSpace) {
		m.logger.Error("partition offline", "topic", p.topic, "partition", p.index, "error", err.Error())
	}
	switch {
	case errors.Is(err, log.ErrCorrupt):
		m.repairs.broken.add(p)
	case m.o.Dirs.Broken(p.topic, p.index) != nil, !errors.Is(err, log.ErrDirOffline):
		m.repairs.closed.add(p)
	}
}

// findLog returns the log of a replica, and creates it if that is safe. Retention and compaction
// skip the log until the caller passes it to Partition.useLog. The caller must have locked p with
// lockReplica.
func (m *Manager) findLog(p *Partition, mp *metadata.Partition) (*log.Log, error) {
	l, err := m.existingLog(p, mp)
	if err != nil {
		return nil, err
	}
	if l == nil || l.EndOffset() == 0 {
		if l, err = m.logForEmptyReplica(p, mp, l); err != nil {
			return nil, err
		}
	}
	if p.LogLost() && p.hasTier() && mp.Leader == m.o.NodeID && l.EndOffset() == 0 {
		if err := l.DoubtStart(); err != nil {
			return nil, err
		}
	}
	m.losses.forget(p)
	if metadata.UUID(l.TopicID()).IsZero() && !p.id.IsZero() {
		if err := l.AssignTopicID(p.id); err != nil {
			m.logger.Warn("cannot write the topic id of a log", "dir", l.Dir(), "error", err.Error())
		}
	}
	l.SetConfig(p.config.Load().Log.Provisional())
	return l, nil
}

// existingLog returns the replica's log if it exists on disk, or nil. A log of another topic with
// the same name is deleted or marked as stray.
func (m *Manager) existingLog(p *Partition, mp *metadata.Partition) (*log.Log, error) {
	if err := m.o.Dirs.Select(logdirs.Placement{TopicPartition: p.name(), TopicID: p.id,
		Dir: mp.Dir(m.o.NodeID), Sole: len(mp.Replicas) == 1}); err != nil {
		return nil, err
	}
	l := m.o.Dirs.Get(p.topic, p.index)
	if l == nil {
		return nil, m.o.Dirs.Broken(p.topic, p.index)
	}
	if metadata.UUID(l.TopicID()) != p.id && !metadata.UUID(l.TopicID()).IsZero() {
		// The topic was deleted and created again while this broker was down.
		if others, err := m.deleteIfDeleted(p.name()); len(others) == 0 {
			return nil, err
		}
		m.logger.Warn("marking a log as stray: it belongs to a deleted topic of the same name",
			"dir", l.Dir(), "topic_id", metadata.UUID(l.TopicID()).String(), "want", p.id.String())
		if err := m.o.Dirs.MarkStray(p.topic, p.index); err != nil {
			return nil, fmt.Errorf("marking %s as stray: %w", l.Dir(), err)
		}
		return nil, nil
	}
	return l, l.Err()
}

// logForEmptyReplica returns the log for a replica that has no records on disk. Before it accepts
// an empty log, it checks whether the records may be in a failed directory, on a missing disk, in a
// stray log or in the trash. The last argument is the replica's existing log, or nil if it has
// none.
func (m *Manager) logForEmptyReplica(p *Partition, mp *metadata.Partition, empty *log.Log) (*log.Log, error) {
	if empty == nil && m.mayBeInFailedDir(mp) || m.inAbsentDir(mp) && len(m.o.Dirs.Offline()) > 0 {
		return nil, fmt.Errorf(
			"%w: it has failed, and the replica may be in it; repair the disk, or take it out of log.dirs, and restart the broker",
			log.ErrDirOffline)
	}
	// The code below may put a stray log of this partition back into use. So first check whether
	// the replica has lost its real log. The stray log may be much older than the lost log, and
	// must not count as a complete replica.
	lost := m.isLost(p, mp, empty) || empty == nil && metadata.IsLostDir(mp.Dir(m.o.NodeID)) && m.mayBeLost(p, mp)
	if lost {
		if err := m.replaceLost(p, mp); err != nil {
			return nil, err
		}
	}
	if err := m.leaveFormerName(p); err != nil {
		return nil, err
	}
	if err := m.o.Dirs.Restore(p.name(), p.id); err != nil {
		return nil, err
	}
	if l := m.o.Dirs.Get(p.topic, p.index); l != nil {
		return l, nil
	}
	// The deleted topic is being restored from the trash, but this broker no longer has the
	// partition's log. Report the log as lost. A new, empty log would look like a successfully
	// restored one.
	if mp.IsComingBack() {
		m.losses.add(p, true)
		return nil, ErrLogLost
	}
	if !lost && m.mayBeLost(p, mp) {
		if err := m.replaceLost(p, mp); err != nil {
			return nil, err
		}
	}
	return m.makeLog(p, mp)
}

func (m *Manager) makeLog(p *Partition, mp *metadata.Partition) (*log.Log, error) {
	dir := mp.Dir(m.o.NodeID)
	if dir.IsReserved() || m.inAbsentDir(mp) {
		dir = metadata.DirUnassigned
		if preferred := m.preferred.take(p.name()); !preferred.IsZero() && m.o.Dirs.HasDir(preferred) {
			dir = preferred
		}
	}
	l, err := m.o.Dirs.Create(p.topic, p.id, p.index, dir, p.config.Load().Log)
	if logio.Retriable(err) && !dir.IsReserved() {
		m.preferred.set(p.name(), dir) // Keep the chosen directory for the next attempt.
	}
	if errors.Is(err, logdirs.ErrExists) {
		l = m.o.Dirs.Get(p.topic, p.index)
		if l != nil {
			return l, nil
		}
	}
	return l, err
}

// deleteRemoved stops the replicas that a metadata change has removed from this broker. It deletes
// their logs where that is known to be safe, and keeps the others as stray logs.
func (m *Manager) deleteRemoved(removed []*step, fromSnapshot bool) {
	var online, offline []ident.TopicPartition
	for _, s := range removed {
		if s.p.log.Load() != nil {
			online = append(online, s.p.name())
		} else {
			offline = append(offline, s.p.name())
		}
		// Stop leading or following before touching the files. m.remove waits for running appends,
		// and later appends are refused.
		m.remove(s.p)
	}
	// A metadata snapshot may lack a partition that was never deleted, for example if the metadata
	// was restored from an older backup. So unless the metadata records the deletion, keep the logs
	// as stray logs, as at startup.
	if fromSnapshot {
		m.markAsStray(namesOf(removed))
		return
	}
	err := m.o.Dirs.Delete(m.setLastCopiesAside(online)...)
	// The files of an offline replica have not been examined, so deleting them is unsafe. They may
	// belong to an earlier topic of the same name that is in the trash. They may also be the last
	// copy of records that were lost in an election or from the object store. Keep them as stray
	// logs, and let the periodic cleanup decide.
	if len(offline) > 0 {
		err = errors.Join(err, m.o.Dirs.Abandon(offline...))
		m.reviewSetAside()
	}
	if err != nil {
		m.logger.Error("cannot delete logs", "error", err.Error())
	}
}

// markStrays finds the logs whose partitions the metadata does not assign to this broker, and marks
// them as stray. Their files are kept, because they contain records.
func (m *Manager) markStrays(image *metadata.Image) {
	names := m.o.Dirs.NotOpen()
	for l := range m.o.Dirs.All() {
		names = append(names, ident.TopicPartition{Topic: l.Topic(), Partition: l.Partition()})
	}
	m.markAsStray(slices.DeleteFunc(names, func(name ident.TopicPartition) bool {
		mp := image.Partition(name.Topic, name.Partition)
		return name.Topic == ident.MetadataTopic || mp != nil && slices.Contains(mp.Replicas, m.o.NodeID)
	}))
}

// markAsStray marks the named logs as stray, which keeps their files. But if the metadata says that
// a log's topic was deleted, it deletes the log.
func (m *Manager) markAsStray(names []ident.TopicPartition) {
	defer m.reviewSetAside()
	names, err := m.deleteIfDeleted(names...)
	if err != nil {
		m.logger.Error("cannot delete logs", "error", err.Error())
	}
	for _, name := range names {
		if l := m.o.Dirs.Get(name.Topic, name.Partition); l != nil {
			l.SetConfig(l.Config().Provisional())
			m.logger.Warn("marking a log as stray: this broker has no replica of the partition", "dir", l.Dir())
		}
	}
	if err := m.o.Dirs.MarkStrays(names...); err != nil {
		m.logger.Error("cannot mark a log as stray", "error", err.Error())
	}
}
