package replica

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// Publish applies a metadata change: it deletes and creates replicas, and changes their roles. Work
// that needs a disk runs in that disk's workers, and Publish waits for them for at most
// Options.DiskTimeout. After Publish returns, the replicas match the image, except on a slow disk.
// Requests for a replica whose change is delayed get ErrNotLeader.
//
// The first call waits for all disks, because the controller must learn which logs are lost before
// this broker may lead.
func (m *Manager) Publish(delta *metadata.Delta, image *metadata.Image) {
	m.publishing.Lock()
	defer m.publishing.Unlock()
	first := m.current.Swap(image) == nil
	timeout := m.o.DiskTimeout
	if first {
		timeout = 0
		// NewManager may have read the replication throttles from outdated metadata, so read them
		// again.
		m.setRates()
	}
	// Hold back AlterPartition and AssignReplicasToDirs until Publish returns, so that one request
	// of each kind covers all partitions.
	defer m.proposals.hold(m.proposals.send)()
	defer m.placements.hold(m.placements.send)()
	steps, removed := m.prepare(delta)
	if first {
		m.noteStart(steps)
		m.trash.catchUp(image)
	}
	dirMayBeMissing := m.o.Dirs.DirMayBeMissing() // Read this before reviewLosses clears it.
	r := &round{then: m.reviewLosses}
	// Queue the removals first. One delta can delete a topic and create another topic with the same
	// name, and the jobs for a name run in order. In the opposite order, the removal would delete
	// the new topic's log.
	m.addRemovals(r, removed, image, delta.FromSnapshot())
	m.configure(r, delta, image)
	m.addSteps(r, steps, first)
	if !m.workers.run(r, timeout) {
		m.applyWithoutDisk(slices.Concat(removed, steps))
	}
	if first {
		m.markStrays(image)
		m.trash.reportStart(image, dirMayBeMissing)
		m.reviewLosses()
	}
	if m.trash.notePurged(delta, image) || delta.HasDeletions() {
		m.reviewSetAside()
	}
	if hasActiveBroker(delta) {
		m.reviewNearest()
		m.All(m.watchAgain)
		m.reviewWatched()
	}
}

// step is the change that a metadata delta requires of one replica: a new role, or its removal.
type step struct {
	p  *Partition
	to *metadata.Partition // to is the partition's new metadata, or nil for a removal.
}

// prepare adds and removes this broker's replicas in memory, according to a metadata delta. It
// returns the new or changed replicas, and the removed ones.
func (m *Manager) prepare(delta *metadata.Delta) (steps, removed []*step) {
	for td := range delta.Topics() {
		if td.Deleted() {
			removed = append(removed, m.deleteTopic(td.Old)...)
			continue
		}
		for _, index := range td.Changed() {
			mp := td.New.Partitions[index]
			t := m.byID.get(td.New.ID)
			if mp.IsReplica(m.o.NodeID) {
				steps = append(steps, &step{m.replicaOf(td.New, index), mp})
			} else if p := t.at(index); p != nil {
				t.put(index, nil)
				removed = append(removed, &step{p: p})
			}
		}
	}
	return steps, removed
}

// replicaOf returns this broker's replica of a partition, and adds it if necessary.
func (m *Manager) replicaOf(mt *metadata.Topic, index int32) *Partition {
	t := m.byID.get(mt.ID)
	if t == nil {
		t = &topic{name: mt.Name, id: mt.ID}
		m.readConfig(t, m.current.Load())
		m.topics.put(t.name, t)
		m.byID.put(t.id, t)
	}
	p := t.at(index)
	if p == nil {
		p = &Partition{topic: t.name, id: t.id, index: index, nodeID: m.o.NodeID, manager: m, traffic: &t.traffic}
		p.config.Store(t.config)
		p.role.Store(&role{leaderID: metadata.NoLeader, leaderEpoch: -1})
		t.put(index, p)
	}
	return p
}

func (m *Manager) deleteTopic(mt *metadata.Topic) (removed []*step) {
	t := m.byID.get(mt.ID)
	if t == nil {
		return nil
	}
	m.byID.remove(t.id, t)
	m.topics.remove(t.name, t)
	for p := range t.replicas() {
		removed = append(removed, &step{p: p})
	}
	return removed
}

// addRemovals adds the jobs that delete the logs of removed replicas, or move them to the trash. It
// batches the replicas of each disk, so that the checkpoint files are not rewritten for every
// replica.
func (m *Manager) addRemovals(r *round, removed []*step, image *metadata.Image, fromSnapshot bool) {
	var trashed, others []*step
	for _, s := range removed {
		s.p.removed.Store(true)
		if image.Trashed(s.p.id) != nil {
			trashed = append(trashed, s)
		} else {
			others = append(others, s)
		}
	}
	for dir, group := range byDir(trashed) {
		r.add(laneKey{dir, filesJob}, func() { m.trash.keep(image, group) }, namesOf(group)...)
	}
	for dir, group := range byDir(others) {
		r.add(laneKey{dir, filesJob}, func() { m.deleteRemoved(group, fromSnapshot) }, namesOf(group)...)
	}
}

// remove makes a replica stop leading or following, and ends the requests that wait on it.
func (m *Manager) remove(p *Partition) {
	p.resign(m, &role{leaderID: metadata.NoLeader, leaderEpoch: p.role.Load().leaderEpoch, gone: true})
	p.log.Store(nil)
	m.placements.forget(p.key())
	m.losses.forget(p)
	p.advanced()
}

// addSteps adds to r the disk jobs that open the replicas' logs and make them leaders or followers.
func (m *Manager) addSteps(r *round, steps []*step, first bool) {
	var due, mayBeLost []*step
	for _, s := range steps {
		if s.p.stepQueued.Swap(true) {
			continue // The job that is already queued will read the newest metadata.
		}
		due = append(due, s)
		m.planDisk(s)
		if first || s.p.LogLost() {
			mayBeLost = append(mayBeLost, s)
		}
	}
	for dir, group := range byDir(mayBeLost) {
		r.add(laneKey{dir, filesJob}, func() { m.prepareReplacing(group) }, namesOf(group)...)
	}
	for _, s := range due {
		lane := laneKey{s.p.dir(), roleJob}
		if s.p.log.Load() == nil {
			lane.kind = filesJob
		}
		r.add(lane, func() { m.takeStep(s.p) }, m.namesFor(s)...)
	}
}

// planDisk chooses the log directory of a replica that has no log yet. An older log with the same
// name may have to be deleted first. planDisk then prefers the older log's disk, because the
// replica has to wait for that disk anyway.
func (m *Manager) planDisk(s *step) {
	known := s.p.disk.Load()
	if s.p.log.Load() != nil {
		return
	}
	wanted := s.to.Dir(m.o.NodeID)
	if wanted.IsReserved() {
		wanted = cmp.Or(m.preferred.of(s.p.name()), m.workers.awaitedDir(s.p.name()))
	}
	// A worker may just have opened the replica's log, and stored its actual disk. The swap then
	// fails, so the planned disk does not replace the actual one.
	s.p.disk.CompareAndSwap(known, m.diskWith(m.o.Dirs.Plan(s.p.name(), wanted)))
}

// takeStep opens a replica's log, and makes the replica a leader or a follower. It uses the newest
// metadata, so it never applies an outdated role. It may skip intermediate roles. That is safe,
// because a metadata delta that combines several changes skips them too.
func (m *Manager) takeStep(p *Partition) {
	defer m.o.Dirs.Unplan(p.name())
	// Clear stepQueued before reading the metadata, so that no update is missed. If Publish runs
	// concurrently, either the read below sees the new metadata, or Publish queues another call of
	// takeStep.
	p.stepQueued.Store(false)
	mp := m.metadataOf(p)
	if mp == nil {
		return
	}
	if p.log.Load() == nil {
		m.openLog(p, mp)
		// A replica that was reported as lost for want of a log would otherwise stay offline.
		if p.log.Load() != nil && p.leaving.Load() {
			m.endRepair(p)
		}
	}
	m.place(p, mp)
	p.become(m, mp)
	p.begun.Store(true)
	// If the log directory failed before p.log was set, DirsFailed has missed this replica. So
	// check for a failure now.
	m.logFailed(p, p.log.Load())
	m.resumeMove(p)
}

// metadataOf returns the newest metadata of a replica, or nil if the replica is being removed.
func (m *Manager) metadataOf(p *Partition) *metadata.Partition {
	// Load the metadata before p.removed. The partition may have been reassigned away from this
	// broker and back, so that the metadata describes a new replica and not p. In that case
	// p.removed was set before the metadata was published, so this order cannot miss it.
	t := m.current.Load().TopicByID(p.id)
	if t == nil || int(p.index) >= len(t.Partitions) || p.removed.Load() {
		return nil
	}
	if mp := t.Partitions[p.index]; mp != nil && mp.IsReplica(m.o.NodeID) {
		return mp
	}
	return nil
}

// byDir groups replica changes by log directory. The order of the groups is deterministic.
func byDir(steps []*step) iter.Seq2[metadata.UUID, []*step] {
	return func(yield func(metadata.UUID, []*step) bool) {
		groups := map[metadata.UUID][]*step{}
		for _, s := range steps {
			dir := s.p.dir()
			groups[dir] = append(groups[dir], s)
		}
		byFirst := func(a, b metadata.UUID) int { return groups[a][0].p.compare(groups[b][0].p) }
		for _, dir := range slices.SortedFunc(maps.Keys(groups), byFirst) {
			if !yield(dir, groups[dir]) {
				return
			}
		}
	}
}

func namesOf(steps []*step) []ident.TopicPartition {
	names := make([]ident.TopicPartition, len(steps))
	for i, s := range steps {
		names[i] = s.p.name()
	}
	return names
}
