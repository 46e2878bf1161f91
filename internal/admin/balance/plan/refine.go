package plan

import "math"

// triesPerPartition is the number of random variations that refine tries for each partition with a
// newly planned move.
const triesPerPartition = 400

// maxTries returns the limit on the random variations that refine tries. The limit is lower in a
// large cluster, where each try takes longer. A try also gains less there, because the planned
// moves were already chosen from many candidates.
func (m *model) maxTries() int { return 150 * m.sampleSize() * m.sampleSize() }

// refine improves the newly planned replica moves, without increasing their number. It is a local
// search that tries small random variations:
//   - redirect or drop a move,
//   - move another replica instead,
//   - swap the destinations of two moves,
//   - merge two moves into one.
//
// It keeps a variation even if the plan is only as good as before, because that often opens the way
// to a better plan.
func (m *model) refine() {
	var changed []int32
	isListed := make([]bool, len(m.partitions))
	for p := range m.partitions {
		if m.hasChanged(int32(p)) {
			changed = append(changed, int32(p))
			isListed[p] = true
		}
	}
	tries := min(triesPerPartition*len(changed), m.maxTries())
	// The search below has its own limit, so it must not count toward m.workLimit.
	work := m.work
	for ; tries > 0 && len(changed) > 0; tries-- {
		i := m.draw(len(changed))
		p := changed[i]
		if !m.hasChanged(p) {
			isListed[p] = false
			changed[i] = changed[len(changed)-1]
			changed = changed[:len(changed)-1]
			continue
		}
		first := m.drawStep(p)
		if first.to == nil || !m.isAllowed(first) || m.takeIfNoWorse(first) {
			continue
		}
		last := int32(none)
		if m.draw(4) == 0 {
			last = m.takeShortcut(first, changed)
		}
		if last == none {
			second := m.drawSecondStep(first, changed)
			if second.replica == none || !m.takeIfNoWorse(first, second) {
				continue
			}
			last = second.replica
		}
		other := m.replicas[last].partition
		if !isListed[other] {
			isListed[other] = true
			changed = append(changed, other)
		}
	}
	m.work = work
}

// hasChanged reports whether the current search round has changed which disks hold partition p.
func (m *model) hasChanged(p int32) bool {
	if m.vacantHome(p) != nil {
		return true
	}
	for _, r := range m.replicasOf(p) {
		if r.home == none && r.disk != none {
			return true
		}
	}
	return false
}

// vacantHome returns a disk that loses its replica of partition p in the plan that is being built.
// If there are several, it picks one at random. If there is none, it returns nil.
func (m *model) vacantHome(p int32) *disk {
	replicas := m.replicasOf(p)
	var vacant *disk
	found := 0
	for _, r := range replicas {
		if r.home == none || r.home == r.disk || isOnDisk(replicas, r.home) {
			continue
		}
		found++
		if found == 1 || m.draw(found) == 0 {
			vacant = m.disks[r.home]
		}
	}
	return vacant
}

func isOnDisk(replicas []replica, d int32) bool {
	for _, r := range replicas {
		if r.disk == d {
			return true
		}
	}
	return false
}

// drawReplica picks a random replica of partition p that is assigned to a disk. It favors replicas
// that the plan moves.
func (m *model) drawReplica(p int32) int32 {
	first := m.partitions[p].first
	slots := int(m.partitions[p].slots)
	wantsCopy := m.draw(2) == 0
	start := m.draw(slots)
	drawn := int32(none)
	for i := range slots {
		r := first + int32((start+i)%slots)
		if wantsCopy && m.isCopy(r) {
			return r
		}
		if drawn == none && m.replicas[r].disk != none {
			drawn = r
		}
	}
	return drawn
}

// drawStep returns a random change to the planned moves of partition p. The change either puts a
// replica back on a disk that the partition was to leave, or gives a planned move another
// destination. It never increases the number of replicas to copy.
func (m *model) drawStep(p int32) step {
	r := m.drawReplica(p)
	home := m.vacantHome(p)
	if !m.isCopy(r) || home != nil && !home.leaving && m.draw(2) == 0 {
		return step{r, home}
	}
	disks := m.openDisks
	if m.draw(4) == 0 && len(m.diskOf(r).broker.disks) > 2 {
		disks = m.diskOf(r).broker.disks
	}
	return step{r, disks[m.draw(len(disks))]}
}

// takeShortcut tries to replace two planned replica moves, from disk A to B and from B to C, with
// one move from A to C. Its first argument is the step that undoes the move from A to B. It returns
// the replica that now moves from A to C, or none.
func (m *model) takeShortcut(first step, changed []int32) int32 {
	between := m.diskOf(first.replica)
	if !m.isCopy(first.replica) || m.needsCopy(m.replicas[first.replica].partition, first.to) {
		return none
	}
	for range m.sampleSize() {
		p := changed[m.draw(len(changed))]
		if m.vacantHome(p) != between {
			continue
		}
		r := m.drawReplica(p)
		if !m.isCopy(r) {
			continue
		}
		// The plan moves one replica from disk A to B, and another from B to C. Try to move a
		// single replica from A to C instead. Its size should lie between the sizes of the other
		// two, so that the load of all three disks changes little.
		one := m.partitionOf(first.replica).bytes
		wanted := one + (m.partitions[p].bytes-one)*float64(m.draw(3))/2
		direct, found := m.closest(&first.to.bin, &m.diskOf(r).bin, wanted, 0, math.Inf(1))
		if found && m.takeIfNoWorse(first, step{r, between}, direct) {
			return direct.replica
		}
		break
	}
	return none
}

// drawSecondStep picks a random replica move to pair with a first move from disk A to disk B. The
// second move puts a replica on A, takes one off B, or both.
func (m *model) drawSecondStep(first step, changed []int32) step {
	left := m.diskOf(first.replica)
	switch m.draw(5) {
	case 0, 1:
		return m.stepPreferringHome(m.drawMovable(first.to), left)
	case 2:
		return m.stepPreferringHome(m.drawMovable(m.drawOpenDisk(left)), left)
	case 3:
		return m.stepPreferringHome(m.drawMovable(first.to), m.drawOpenDisk(left))
	}
	// Look on the disk first.to for a replica of a partition that the plan already changes. Few of
	// the disk's replicas qualify, so sample the changed partitions instead of the disk.
	for range m.sampleSize() {
		p := changed[m.draw(len(changed))]
		for i, r := range m.replicasOf(p) {
			if r.disk == first.to.index {
				return m.stepPreferringHome(m.partitions[p].first+int32(i), left)
			}
		}
	}
	return step{replica: none}
}

func (m *model) drawOpenDisk(otherwise *disk) *disk {
	if len(m.openDisks) == 0 {
		return otherwise
	}
	return m.openDisks[m.draw(len(m.openDisks))]
}

func (m *model) drawMovable(d *disk) int32 {
	if len(d.movable) == 0 {
		return none
	}
	return d.movable[m.draw(len(d.movable))].replica
}

// stepPreferringHome returns a move of replica r to the given disk. If another disk of the
// destination broker already stores the partition, it uses that disk instead, so that no data has
// to be copied.
func (m *model) stepPreferringHome(r int32, to *disk) step {
	if r == none || m.replicas[r].broker == to.broker.index {
		return step{r, to}
	}
	for _, sibling := range m.siblings(r) {
		if sibling.home != none && m.disks[sibling.home].broker == to.broker {
			return step{r, m.disks[sibling.home]}
		}
	}
	return step{r, to}
}

// takeIfNoWorse applies the given replica moves to the plan, and reports whether it did. It refuses
// them if:
//   - more replicas would have to be copied,
//   - the plan's score would get worse, or
//   - they copy too many bytes for the balance that they gain.
func (m *model) takeIfNoWorse(steps ...step) bool {
	change, allowed := m.effectOf(steps...)
	if !allowed || change.copies > 0 || change.compare(&score{}) > 0 {
		return false
	}
	rule := change.decidingRule()
	if rule == ruleBytes || rule == ruleDiskBytes {
		gain := -change.extraBytes
		if change.price > max(gain*maxPricePerByte, 0) || change.broken[ruleTopics] > 0 && gain < m.negligibleBytes {
			return false
		}
	}
	m.take(steps...)
	return true
}
