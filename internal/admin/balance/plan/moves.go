package plan

import "slices"

// restoreOrder puts the replicas of each partition back in their original order. A new replica
// takes the position of a removed replica, and so may become the preferred leader. restoreOrder
// invalidates disk.movable.
func (m *model) restoreOrder() {
	var ordered, added []replica
	for i := range m.partitions {
		p := int32(i)
		replicas := m.replicasOf(p)
		given := m.given(p).Replicas
		added = added[:0]
		for _, r := range replicas {
			if r.disk != none && indexOfBroker(given, m.brokers[r.broker].id) < 0 {
				added = append(added, r)
			}
		}
		ordered = ordered[:0]
		for _, old := range given {
			ordered = append(ordered, m.replacementOf(old.Broker, replicas, &added))
		}
		for slot := range ordered {
			if ordered[slot].disk == none && len(added) > 0 {
				ordered[slot] = added[0]
				added = slices.Delete(added, 0, 1)
			}
		}
		ordered = slices.DeleteFunc(ordered, func(r replica) bool { return r.disk == none })
		ordered = append(ordered, added...)
		for slot := copy(replicas, ordered); slot < len(replicas); slot++ {
			replicas[slot] = replica{partition: p, disk: none, broker: none, home: none}
		}
		m.chooseFirstLeader(p)
	}
}

// replacementOf returns the replica that takes the position of the given broker in a replica list:
//   - If the broker keeps its replica, it returns that replica.
//   - If the broker's designated successor has a replica in *added, it removes that replica from
//     the list, and returns it.
//   - Otherwise it returns an empty slot.
func (m *model) replacementOf(id int32, replicas []replica, added *[]replica) replica {
	for _, r := range replicas {
		if r.disk != none && m.brokers[r.broker].id == id {
			return r
		}
	}
	successor, named := m.goal.Successors[id]
	for i, r := range *added {
		if named && m.brokers[r.broker].id == successor {
			*added = slices.Delete(*added, i, i+1)
			return r
		}
	}
	return replica{disk: none}
}

// chooseFirstLeader picks a partition's initial preferred leader, before the leaderships are
// balanced. Normally it keeps the old preferred leader. In two cases it picks the first eligible
// replica instead:
//   - The old preferred leader no longer has a replica.
//   - The old preferred leader has less safe settings than the current leader, such as a shorter
//     retention. If it stayed preferred, the controller would eventually elect it.
func (m *model) chooseFirstLeader(p int32) {
	replicas := m.replicasOf(p)[:m.partitions[p].factor]
	if len(replicas) == 0 || m.partitions[p].frozen {
		return
	}
	first := m.brokers[replicas[0].broker]
	mustGiveWay := m.isUnsafeFirst(p, first) && (m.goal.Even || m.hasOtherBrokers(p))
	if first.id == m.given(p).Replicas[0].Broker && !mustGiveWay {
		return
	}
	slot := slices.IndexFunc(replicas, func(r replica) bool { return m.mayLead(p, m.brokers[r.broker]) })
	if slot < 0 { // Fall back to a cordoned broker.
		slot = slices.IndexFunc(replicas, func(r replica) bool {
			return !m.leadsWorse(p, m.brokers[r.broker]) && !m.isOutOfSync(p, m.brokers[r.broker])
		})
	}
	m.partitions[p].leader = int16(max(slot, 0))
}

func indexOfBroker(replicas []Replica, id int32) int {
	return slices.IndexFunc(replicas, func(r Replica) bool { return r.Broker == id })
}

// hasOtherBrokers reports whether the plan changes which brokers have a partition.
func (m *model) hasOtherBrokers(p int32) bool {
	given := m.given(p).Replicas
	if len(given) != int(m.partitions[p].factor) {
		return true
	}
	for i, r := range m.replicasOf(p) {
		if m.brokers[r.broker].id != given[i].Broker {
			return true
		}
	}
	return false
}

// The reasons for a move, the most urgent first.
const (
	replacesOfflineReplica = iota
	leavesFullDisk
	isDemanded
	evensOut
	onlyReorders
	urgencies // urgencies is the number of reasons.
)

// plan builds the Plan from the differences between the model and the input cluster.
func (m *model) plan() *Plan {
	plan := &Plan{Before: Loads(m.cluster), After: m.loadsAfter()}
	var byUrgency [urgencies][]int32
	for i := range m.partitions {
		p := int32(i)
		copies := m.copiesOf(p)
		if copies == 0 && m.partitions[p].leader == 0 && !m.hasOtherBrokers(p) {
			continue
		}
		plan.Copies += copies
		plan.Bytes += int64(copies) * int64(m.partitions[p].bytes)
		urgency := m.urgencyOf(p, copies)
		byUrgency[urgency] = append(byUrgency[urgency], p)
	}
	moved := slices.Concat(byUrgency[:]...)
	plan.Moves = slices.Grow(plan.Moves, len(moved))
	for _, p := range moved {
		plan.Moves = append(plan.Moves, m.moveOf(p))
	}
	plan.Withheld = m.whatIsWithheld()
	plan.Notes = m.notes(plan.After)
	return plan
}

// givenOn returns the replica that a partition had on a disk before the plan.
func (m *model) givenOn(p int32, d *disk) (Replica, bool) {
	given := m.given(p).Replicas
	i := indexOfBroker(given, d.broker.id)
	if i < 0 || m.givenDisk(given[i]) != d {
		return Replica{}, false
	}
	return given[i], true
}

// isNewToPlan reports whether disk d had no replica of partition p before any move was planned.
// Unlike needsCopy, it does not treat the moves from the planner's earlier passes as done.
func (m *model) isNewToPlan(p int32, d *disk) bool {
	_, wasThere := m.givenOn(p, d)
	return !wasThere
}

func (m *model) copiesOf(p int32) int {
	if m.partitions[p].frozen {
		return 0
	}
	copies := 0
	for _, r := range m.replicasOf(p)[:m.partitions[p].factor] {
		if m.isNewToPlan(p, m.disks[r.disk]) {
			copies++
		}
	}
	return copies
}

func (m *model) urgencyOf(p int32, copies int) int {
	urgency := onlyReorders
	if copies > 0 {
		urgency = evensOut
	}
	if m.mustChange(m.given(p)) {
		urgency = isDemanded
	}
	for _, r := range m.given(p).Replicas {
		d := m.givenDisk(r)
		f := d.fileSystem
		switch {
		case isOnDisk(m.replicasOf(p), d.index):
		case d.offline:
			return replacesOfflineReplica
		case f.total-f.free > nearlyFull*f.total:
			urgency = leavesFullDisk
		}
	}
	return urgency
}

func (m *model) moveOf(p int32) Move {
	given := m.given(p)
	t := m.partitions[p].topic
	move := Move{
		Topic:     m.cluster.Topics[t].Name,
		Partition: p - m.topics[t].firstPartition,
		From:      make([]Place, len(given.Replicas)),
		To:        make([]Place, m.partitions[p].factor),
		Bytes:     int64(m.partitions[p].bytes),
	}
	for i, r := range given.Replicas {
		move.From[i] = m.placeOf(r)
	}
	for i := range move.To {
		d := m.disks[m.replicasOf(p)[i].disk]
		r, stays := m.givenOn(p, d)
		switch {
		case stays:
			move.To[i] = m.placeOf(r)
		case len(d.broker.disks) <= 2:
			// The broker has only one directory, so the move need not name it. The other disk in
			// the list is the placeholder for unknown directories.
			move.To[i] = Place{Broker: d.broker.id}
		default:
			move.To[i] = m.placeOf(Replica{Broker: d.broker.id, Dir: d.dir})
		}
	}
	leader := m.partitions[p].leader
	move.To[0], move.To[leader] = move.To[leader], move.To[0]
	return move
}

func (m *model) placeOf(r Replica) Place {
	d := m.givenDisk(r)
	if d.dir == Unknown || d.dir != r.Dir {
		return Place{Broker: r.Broker}
	}
	return Place{Broker: r.Broker, Dir: m.cluster.Brokers[d.broker.index].Dirs[d.dir].Path}
}

func (m *model) loadsAfter() []Load {
	loads := make([]Load, len(m.cluster.Brokers))
	for i, given := range m.cluster.Brokers {
		b := m.brokers[i]
		loads[i] = Load{Broker: b.id, Replicas: int(b.count.value), Bytes: int64(b.bytes.value), Dirs: make([]DirLoad, len(given.Dirs))}
		for j, dir := range given.Dirs {
			d := b.disks[j]
			loads[i].Dirs[j] = DirLoad{Replicas: int(d.count.value), Bytes: int64(d.bytes.value), Free: dir.Free}
			f := d.fileSystem
			if f.total > 0 {
				loads[i].Dirs[j].Free += int64(f.total - f.used - f.free)
			}
		}
	}
	for p := range m.partitions {
		if m.partitions[p].factor > 0 && int(m.leaderOf(int32(p))) < len(loads) {
			loads[m.leaderOf(int32(p))].Leaders++
		}
	}
	return loads
}
