package plan

import "slices"

// newModel returns the model of a cluster as it is now.
func newModel(c *Cluster, g Goal) (*model, error) {
	m := &model{cluster: c, goal: g, exactReplicas: maxExactReplicas, byID: map[int32]*broker{}}
	for _, b := range c.Brokers {
		m.addBroker(b)
	}
	m.addUnlistedBrokers()
	m.findRacks()
	err := m.checkGoal()
	if err != nil {
		return nil, err
	}
	m.addTopics()
	m.workLimit = maxWork
	if len(m.replicas) > largeModel {
		m.workLimit = maxWorkIfLarge
	}
	m.findFileSystems()
	m.listReplicas()
	return m, nil
}

func (m *model) addBroker(given Broker) {
	b := &broker{
		index:   int32(len(m.brokers)),
		id:      given.ID,
		rack:    none,
		down:    given.Down,
		leaving: slices.Contains(m.goal.Empty, given.ID),
		fill:    slices.Contains(m.goal.Fill, given.ID),
	}
	b.broker = b
	m.brokers = append(m.brokers, b)
	m.byID[b.id] = b

	// Add a placeholder disk for replicas whose directory is unknown. That includes the replicas in
	// offline directories, which brokers do not describe.
	unknown := &disk{dir: Unknown, open: len(given.Dirs) == 0}
	for i, dir := range given.Dirs {
		leaving := slices.Contains(m.goal.EmptyDirs, DirName{given.ID, dir.Path})
		m.addDisk(b, &disk{dir: int16(i), open: !dir.Cordoned, cordoned: dir.Cordoned, offline: dir.Offline, leaving: leaving})
		if dir.Offline {
			unknown.offline = true
			unknown.leaving = unknown.leaving || leaving
		}
	}
	m.addDisk(b, unknown)
	if b.open {
		m.open = append(m.open, b)
	}
}

func (m *model) addDisk(b *broker, d *disk) {
	d.index = int32(len(m.disks))
	d.broker = b
	d.disks = []*disk{d}
	d.offline = d.offline || b.down
	d.leaving = d.leaving || b.leaving
	d.open = d.open && !d.offline && !d.leaving
	d.fileSystem = &fileSystem{} // The size is unknown until findFileSystems sets it.
	m.disks = append(m.disks, d)
	b.disks = append(b.disks, d)
	if d.open {
		b.open = true
		m.openDisks = append(m.openDisks, d)
	}
}

// addUnlistedBrokers adds the brokers that have replicas but are missing from the cluster's list.
// They count as down.
func (m *model) addUnlistedBrokers() {
	for _, t := range m.cluster.Topics {
		for _, p := range t.Partitions {
			for _, r := range p.Replicas {
				if m.byID[r.Broker] == nil {
					m.addBroker(Broker{ID: r.Broker, Down: true})
				}
			}
		}
	}
}

// givenDisk returns the model's disk for a replica of the input cluster.
func (m *model) givenDisk(r Replica) *disk {
	disks := m.byID[r.Broker].disks
	dirs := len(disks) - 1
	switch {
	case r.Dir >= 0 && int(r.Dir) < dirs:
		return disks[r.Dir]
	case dirs == 1:
		return disks[0]
	}
	return disks[dirs]
}

func (m *model) addTopics() {
	selected := map[string]bool{}
	for _, name := range m.goal.Topics {
		selected[name] = true
	}
	partitions := 0
	replicas := 0
	for _, t := range m.cluster.Topics {
		partitions += len(t.Partitions)
		for _, p := range t.Partitions {
			replicas += len(p.Replicas)
		}
	}
	m.partitions = make([]partition, 0, partitions)
	m.replicas = make([]replica, 0, replicas)
	m.topics = make([]topic, len(m.cluster.Topics))
	for i, given := range m.cluster.Topics {
		t := &m.topics[i]
		t.selected = len(selected) == 0 || selected[given.Name]
		t.differences = given.Differences
		t.firstPartition = int32(len(m.partitions))
		t.firstReplica = int32(len(m.replicas))
		if t.selected && len(given.Partitions) > 0 {
			t.factor = max(len(given.Partitions[0].Replicas), 1)
			if m.goal.ReplicationFactor > 0 {
				t.factor = m.goal.ReplicationFactor
			}
		}
		if t.factor*len(given.Partitions)*brokersPerCountedReplica >= len(m.brokers) {
			t.counts = make([]int32, len(m.brokers))
		}
		for p := range given.Partitions {
			m.addPartition(int32(i), &given.Partitions[p])
		}
		t.endPartition = int32(len(m.partitions))
		t.endReplica = int32(len(m.replicas))
	}
}

func (m *model) addPartition(t int32, given *Partition) {
	index := int32(len(m.partitions))
	p := partition{
		bytes:    float64(max(given.Bytes, 0)),
		topic:    t,
		first:    int32(len(m.replicas)),
		factor:   int16(len(given.Replicas)),
		isInSync: true,
		frozen:   !m.topics[t].selected || given.Moving || !m.hasLeader(given),
	}
	if !p.frozen && m.goal.ReplicationFactor > 0 {
		p.factor = int16(m.goal.ReplicationFactor)
	}
	p.slots = max(p.factor, int16(len(given.Replicas)))
	m.partitions = append(m.partitions, p)
	for range p.slots {
		m.replicas = append(m.replicas, replica{partition: index, disk: none, broker: none, home: none})
	}
	for i, r := range given.Replicas {
		slot := p.first + int32(i)
		d := m.givenDisk(r)
		m.replicas[slot].home = d.index
		if p.frozen || d.offline && !d.leaving {
			m.replicas[slot].tie = tiedToDisk
		}
		if !r.InSync || d.offline {
			m.partitions[index].isInSync = false
		}
		m.shift(slot, d)
	}
	sortByDisk(m.replicasOf(index))
}

// hasLeader reports whether p has a live leader, from which a new replica could fetch.
func (m *model) hasLeader(p *Partition) bool {
	leader := m.byID[p.Leader]
	return leader != nil && !leader.down && len(p.Replicas) > 0
}
