package plan

import "math"

// triesPerPartition is the number of variations that refine tries for each partition that the round has changed.
const triesPerPartition = 400

// maxTries is lower for a large cluster. There each try takes longer, and gains less: the first choice was one among many.
func (m *model) maxTries() int { return 150 * m.sampleSize() * m.sampleSize() }

// refine looks for better ways to use the copies that the round has decided on, and for copies that are not needed. It tries small
// variations: a copy goes elsewhere or is not made, another replica is copied in its place, two copies exchange their destinations,
// one copy does the work of two. It never adds to the number of copies.
//
// It also keeps variations that change nothing in the score, because a better one can often only be reached through those.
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
	work := m.work // the tries have their own limit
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

// hasChanged reports whether a partition has other disks than at the beginning of the round.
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

// vacantHome returns one of the disks that a partition has left in this round, or nil.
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

// drawReplica returns a replica of a partition that has a disk, and more often than not one that is a copy.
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

// drawStep returns a step of a changed partition that adds no copy: back to a disk that it has left, or a copy to another disk.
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

// takeShortcut replaces two copies, of which one goes to the disk that the other leaves, with one that goes the whole way. first takes
// the former back. It returns the replica that is copied instead, or none.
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
		// With a size between those of the two, each of the three disks stays near its bytes.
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

// drawSecondStep returns a step that makes up for a first: it fills the disk which that has left, or relieves the one it went to.
func (m *model) drawSecondStep(first step, changed []int32) step {
	left := m.diskOf(first.replica)
	switch m.draw(5) {
	case 0, 1:
		return m.homeward(m.drawMovable(first.to), left)
	case 2:
		return m.homeward(m.drawMovable(m.drawOpenDisk(left)), left)
	case 3:
		return m.homeward(m.drawMovable(first.to), m.drawOpenDisk(left))
	}
	// Few of a disk's replicas belong to changed partitions, so those are looked for in their own list.
	for range m.sampleSize() {
		p := changed[m.draw(len(changed))]
		for i, r := range m.replicasOf(p) {
			if r.disk == first.to.index {
				return m.homeward(m.partitions[p].first+int32(i), left)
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

// homeward returns the step of a replica to a disk, or to its partition's home if that is on the same broker.
func (m *model) homeward(r int32, to *disk) step {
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

// takeIfNoWorse takes some steps unless they add a copy, worsen the score, or gain too few bytes for their price.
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
