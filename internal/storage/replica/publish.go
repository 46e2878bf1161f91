package replica

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// Publish applies a change of the metadata: it deletes, creates and leads partitions. It leaves whatever needs a disk to the workers of
// that disk, and waits for them at most for Options.Patience. So whoever sees the new image finds the partitions, unless their disk is
// behind. Those answer ErrNotLeader meanwhile.
//
// The first call waits for all disks: the controller must learn which logs are lost before this broker may lead.
func (m *Manager) Publish(delta *metadata.Delta, image *metadata.Image) {
	m.publishing.Lock()
	defer m.publishing.Unlock()
	first := m.current.Swap(image) == nil
	patience := m.o.Patience
	if first {
		patience = 0
		m.setRates() // NewManager may have read them before the broker had caught up with the metadata
	}
	m.proposals.hold() // one request for all partitions
	defer m.proposals.release()
	m.placements.hold()
	defer m.placements.release()
	steps, removed := m.prepare(delta)
	if first {
		m.noteStart(steps)
		m.trash.catchUp(image)
	}
	dirMayBeMissing := m.o.Dirs.DirMayBeMissing() // reviewLosses ends that
	r := &round{then: m.reviewLosses}
	m.addRemovals(r, removed, image, delta.FromSnapshot()) // before new logs of the same names are made
	m.configure(r, delta, image)
	m.addSteps(r, steps, first)
	if !m.workers.run(r, patience) {
		m.coverFor(slices.Concat(removed, steps))
	}
	if first {
		m.markStrays(image)
		m.trash.reportStart(image, dirMayBeMissing)
		m.reviewLosses()
	}
	if m.trash.notePurged(delta, image) || delta.HasDeletions() {
		m.reviewSetAside()
	}
	if returned(delta) {
		m.reviewNearest()
		m.All(m.watchAgain)
		m.reviewWatched()
	}
}

// step is a replica that gets the role in the metadata, or is removed.
type step struct {
	p  *Partition
	to *metadata.Partition // nil for a removal
}

// prepare brings the lists of replicas up to date, and returns the replicas that have changed.
func (m *Manager) prepare(delta *metadata.Delta) (steps, removed []*step) {
	for td := range delta.Topics() {
		if td.Deleted() {
			removed = append(removed, m.deleteTopic(td.Old)...)
			continue
		}
		for _, index := range td.Changed() {
			mp := td.New.Partitions[index]
			t := m.byID[td.New.ID]
			if mp.IsReplica(m.o.NodeID) {
				steps = append(steps, &step{m.replicaOf(td.New, index), mp})
			} else if p := t.at(index); p != nil {
				m.put(t, index, nil)
				removed = append(removed, &step{p: p})
			}
		}
	}
	return steps, removed
}

// replicaOf returns this broker's replica of a partition, and adds it if necessary.
func (m *Manager) replicaOf(mt *metadata.Topic, index int32) *Partition {
	t := m.byID[mt.ID]
	if t == nil {
		t = &topic{name: mt.Name, id: mt.ID}
		m.readConfig(t, m.current.Load())
		m.mu.Lock()
		m.topics[t.name], m.byID[t.id] = t, t
		m.mu.Unlock()
	}
	p := t.at(index)
	if p == nil {
		p = &Partition{topic: t.name, id: t.id, index: index, nodeID: m.o.NodeID, manager: m, traffic: &t.traffic}
		p.config.Store(t.config)
		p.role.Store(&role{leaderID: metadata.NoLeader, leaderEpoch: -1})
		m.put(t, index, p)
	}
	return p
}

// put adds a partition, or removes it if p is nil.
func (m *Manager) put(t *topic, index int32, p *Partition) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(t.partitions) <= int(index) {
		t.partitions = append(t.partitions, nil)
	}
	t.partitions[index] = p
}

func (m *Manager) deleteTopic(mt *metadata.Topic) (removed []*step) {
	t := m.byID[mt.ID]
	if t == nil {
		return nil
	}
	m.mu.Lock()
	delete(m.byID, t.id)
	if m.topics[t.name] == t {
		delete(m.topics, t.name)
	}
	m.mu.Unlock()
	for _, p := range t.partitions {
		if p != nil {
			removed = append(removed, &step{p: p})
		}
	}
	return removed
}

// addRemovals adds one job for each disk, because a deletion writes the checkpoints.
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
		r.add(laneKey{dir, true}, func() { m.trash.keep(image, group) }, namesOf(group)...)
	}
	for dir, group := range byDir(others) {
		r.add(laneKey{dir, true}, func() { m.deleteRemoved(group, fromSnapshot) }, namesOf(group)...)
	}
}

// remove ends the role and the waiting requests of a replica.
func (m *Manager) remove(p *Partition) {
	p.resign(m, &role{leaderID: metadata.NoLeader, leaderEpoch: p.role.Load().leaderEpoch, gone: true})
	p.log.Store(nil)
	m.placements.forget(p.key())
	m.losses.forget(p)
	p.advanced()
}

// addSteps adds the jobs that give replicas their logs and roles.
func (m *Manager) addSteps(r *round, steps []*step, first bool) {
	var due, mayBeLost []*step
	for _, s := range steps {
		if s.p.stepQueued.Swap(true) {
			continue // that job will take the newest metadata
		}
		due = append(due, s)
		m.planDisk(s)
		if first || s.p.LogLost() {
			mayBeLost = append(mayBeLost, s)
		}
	}
	for dir, group := range byDir(mayBeLost) {
		r.add(laneKey{dir, true}, func() { m.prepareReplacing(group) }, namesOf(group)...)
	}
	for _, s := range due {
		r.add(laneKey{s.p.dir(), s.p.log.Load() == nil}, func() { m.takeStep(s.p) }, m.namesFor(s)...)
	}
}

// planDisk finds the disk of a replica without a log. One that must wait for the deletion of its namesake depends on that disk anyway.
func (m *Manager) planDisk(s *step) {
	known := s.p.disk.Load()
	if s.p.log.Load() != nil {
		return
	}
	wanted := s.to.Dir(m.o.NodeID)
	if wanted.IsReserved() {
		wanted = cmp.Or(m.preferred.of(s.p.name()), m.workers.awaitedDir(s.p.name()))
	}
	s.p.disk.CompareAndSwap(known, m.diskWith(m.o.Dirs.Plan(s.p.name(), wanted))) // unless a worker has just given it a log
}

// takeStep gives a replica its log and its role. It takes the newest metadata, as all holders of lockReplica do, so a role never goes
// back to an older state. Skipping states is safe: a single delta may contain many changes too.
func (m *Manager) takeStep(p *Partition) {
	defer m.o.Dirs.Unplan(p.name())
	p.stepQueued.Store(false)
	mp := m.metadataOf(p)
	if mp == nil {
		return
	}
	if p.log.Load() == nil {
		m.openLog(p, mp)
	}
	m.place(p, mp)
	p.become(m, mp)
	p.begun.Store(true)
	m.logFailed(p, p.log.Load()) // DirsFailed may have come before the replica had its log
	m.resumeMove(p)
}

// metadataOf returns the newest metadata of a replica, or nil if the replica is being removed.
func (m *Manager) metadataOf(p *Partition) *metadata.Partition {
	// The image is loaded first. If it has brought the partition back to this broker, an earlier Publish has marked p.
	t := m.current.Load().TopicByID(p.id)
	if t == nil || int(p.index) >= len(t.Partitions) || p.removed.Load() {
		return nil
	}
	if mp := t.Partitions[p.index]; mp != nil && mp.IsReplica(m.o.NodeID) {
		return mp
	}
	return nil
}

// byDir groups steps by their log directories, in the same order in every run.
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

func namesOf(steps []*step) []log.Name {
	names := make([]log.Name, len(steps))
	for i, s := range steps {
		names[i] = s.p.name()
	}
	return names
}
