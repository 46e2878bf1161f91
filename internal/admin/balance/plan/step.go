package plan

// step is a planned move of one replica to another disk.
type step struct {
	replica int32
	to      *disk
}

func (m *model) hasReplica(p int32, b *broker) bool {
	for _, r := range m.replicasOf(p) {
		if r.broker == b.index {
			return true
		}
	}
	return false
}

// mayGoToBroker reports whether a replica may be placed on a broker, without considering disks.
func (m *model) mayGoToBroker(r int32, to *broker) bool {
	m.work++
	replica := &m.replicas[r]
	switch {
	case replica.tie == tiedToDisk:
		return false
	case replica.broker == to.index:
		return true
	case replica.tie == tiedToBroker || m.hasReplica(replica.partition, to):
		return false
	case replica.disk != none && m.rackChange(r, to) > 0:
		return false
	}
	return !m.isExcluded(replica.partition, to)
}

// isExcluded reports whether placing a replica of partition p on broker b would be unsafe, for
// example because b has a shorter retention.
func (m *model) isExcluded(p int32, b *broker) bool {
	return m.wasDroppedOutOfSync(p, b) || m.isBarred(p, b)
}

// wasDroppedOutOfSync reports whether the replication factor of p is being lowered, and broker b
// had an out-of-sync replica of p. The plan must not move a replica back to b, because that would
// keep the out-of-sync replica and drop an in-sync one.
func (m *model) wasDroppedOutOfSync(p int32, b *broker) bool {
	return m.partitions[p].factor < m.partitions[p].slots && m.isOutOfSync(p, b)
}

// isOutOfSync reports whether broker b had an out-of-sync replica of partition p before any planned
// moves.
func (m *model) isOutOfSync(p int32, b *broker) bool {
	if m.partitions[p].isInSync {
		return false
	}
	for _, r := range m.given(p).Replicas {
		if r.Broker == b.id {
			return !r.InSync || m.givenDisk(r).offline
		}
	}
	return false
}

// mayGoToDisk reports whether a replica may move to a disk. The caller must have checked
// mayGoToBroker.
func (m *model) mayGoToDisk(r int32, to *disk, demanded bool) bool {
	p := m.replicas[r].partition
	from := m.diskOf(r)
	switch {
	case to == from || to.leaving || to.offline:
		return false
	case !m.needsCopy(p, to):
		return from == nil || m.mayLeave(r, to) && to.fileSystem.canTakeBack(m.partitions[p].bytes, from)
	case !to.open || !m.canCopyWithin(p, to.broker):
		return false
	case from == nil:
		return to.fileSystem.hasRoom(m.partitions[p].bytes, m.diskAt(m.replicas[r].home), demanded)
	case !m.mayCopy(r, to):
		return false
	}
	return to.fileSystem.hasRoom(m.partitions[p].bytes, from, demanded)
}

// mayCopy reports whether moving replica r to the given disk serves the user's [Goal], and so is
// worth copying the replica's data.
func (m *model) mayCopy(r int32, to *disk) bool {
	from := m.diskOf(r)
	if m.isCopy(r) {
		// The plan already moves this replica, so changing its destination costs no extra copying.
		// But a replica that is bound for a broker in Goal.Fill must stay among those brokers,
		// unless the whole cluster is being balanced.
		return m.receives(to.broker) || !from.broker.fill
	}
	if from.fileSystem.excess(0) > 0 && from.fileSystem != to.fileSystem && (m.goal.Even || m.goal.Relieve) {
		return true
	}
	return m.receives(to.broker) && m.mayLeave(r, to)
}

// mayLeave reports whether a replica may leave its disk. A replica leaves a cordoned disk only to
// improve the rack spread.
func (m *model) mayLeave(r int32, to *disk) bool {
	return !m.diskOf(r).cordoned || m.rackChange(r, to.broker) < 0
}

// receives reports whether the plan may move replicas to b just to balance the load.
func (m *model) receives(b *broker) bool { return m.goal.Even || b.fill }

// canCopyWithin returns false if b holds the partition in an offline or unknown directory, and so
// cannot copy it to another of its directories.
func (m *model) canCopyWithin(p int32, b *broker) bool {
	if len(b.disks) <= 2 {
		// b has at most one log directory, because one entry of b.disks stands for "unknown
		// directory".
		return true
	}
	for _, r := range m.given(p).Replicas {
		if r.Broker == b.id {
			d := m.givenDisk(r)
			return d.dir != Unknown && !d.offline
		}
	}
	return true
}

func (m *model) isAllowed(s step) bool {
	return m.mayGoToBroker(s.replica, s.to.broker) && m.mayGoToDisk(s.replica, s.to, false)
}

// stepTo returns the step that moves a replica to the given disk, or to the best disk of the given
// broker. It prefers a disk that already held the partition, and otherwise the least loaded disk.
// It returns false if no move is allowed.
func (m *model) stepTo(r int32, to *bin, demanded bool) (step, bool) {
	if !m.mayGoToBroker(r, to.broker) {
		return step{}, false
	}
	var best *disk
	for _, d := range to.disks {
		needsCopy := m.needsCopy(m.replicas[r].partition, d)
		if needsCopy && (!d.open || best != nil && !d.isBetterFor(m.partitionOf(r).bytes, best)) {
			continue
		}
		if !m.mayGoToDisk(r, d, demanded) {
			continue
		}
		best = d
		if !needsCopy {
			break
		}
	}
	return step{r, best}, best != nil
}

// isBetterFor compares two disks of one broker, and reports whether d is the better place for a
// replica of the given size. It first avoids overfilling a disk, then balances the replica counts,
// and then the bytes.
func (d *disk) isBetterFor(bytes float64, other *disk) bool {
	excess := d.fileSystem.excess(bytes) - d.fileSystem.excess(0)
	otherExcess := other.fileSystem.excess(bytes) - other.fileSystem.excess(0)
	switch {
	case excess != otherExcess:
		return excess < otherExcess
	case d.count.surplus() != other.count.surplus():
		return d.count.surplus() < other.count.surplus()
	}
	return d.bytes.surplus() < other.bytes.surplus()
}

// effect returns how a step would change the score.
func (m *model) effect(s step) score {
	p := m.replicas[s.replica].partition
	from := m.diskOf(s.replica)
	var change score
	change.broken[ruleRacks] = float64(m.rackChange(s.replica, s.to.broker))
	m.addDiskChange(&change, p, s.to, from, +1)
	if from != nil {
		m.addDiskChange(&change, p, from, s.to, -1)
	}
	return change
}

// addDiskChange adds to s the effect of disk d gaining (sign +1) or losing (sign -1) a replica of
// p. other is the disk at the other end of the move, or nil.
func (m *model) addDiskChange(s *score, p int32, d, other *disk, sign float64) {
	bytes := sign * m.partitions[p].bytes
	if other == nil || other.fileSystem != d.fileSystem {
		s.broken[ruleSpace] += d.fileSystem.excess(bytes) - d.fileSystem.excess(0)
	}
	if other == nil || other.broker != d.broker {
		s.broken[ruleCount] += d.broker.count.penaltyChange(sign)
		s.broken[ruleBytes] += d.broker.bytes.penaltyChange(bytes)
		s.extraBytes += d.broker.bytes.distanceChange(bytes)
		m.addTopicChange(s, &m.topics[m.partitions[p].topic], d.broker, sign)
	}
	s.broken[ruleDiskCount] += d.count.penaltyChange(sign)
	s.broken[ruleDiskBytes] += d.bytes.penaltyChange(bytes)
	s.extraBytes += d.bytes.distanceChange(bytes)
	if m.needsCopy(p, d) {
		s.copies += int(sign)
		s.price += bytes + sign*copyOverhead
	}
}

// maxSteps is the maximum number of steps that effectOf evaluates together.
const maxSteps = 3

// effectOf returns how the given replica moves together would change the score, or false if they
// are not allowed. Each move must be for a different partition.
func (m *model) effectOf(steps ...step) (score, bool) {
	var from [maxSteps]*disk
	for i, s := range steps {
		from[i] = m.diskOf(s.replica)
		for _, earlier := range steps[:i] {
			if m.replicas[earlier.replica].partition == m.replicas[s.replica].partition {
				return score{}, false
			}
		}
	}
	if m.wouldOverfill(steps) {
		return score{}, false
	}
	var change score
	allowed := true
	shifted := 0
	for i, s := range steps {
		allowed = m.isAllowed(s)
		if !allowed {
			break
		}
		more := m.effect(s)
		change.add(&more)
		if i < len(steps)-1 {
			m.shift(s.replica, s.to)
			shifted++
		}
	}
	for i := range shifted {
		m.shift(steps[i].replica, from[i])
	}
	return change, allowed
}

// wouldOverfill reports whether the moves give more than a fair share of replicas to a broker that
// the user asked to fill (Goal.Fill). Such a broker may be the only permitted target, so without
// this check it would absorb the surplus of all other brokers.
func (m *model) wouldOverfill(steps []step) bool {
	if m.goal.Even {
		return false
	}
	for _, s := range steps {
		b := s.to.broker
		gained := 0.0
		for _, other := range steps {
			gained += oneIf(other.to.broker == b) - oneIf(m.replicas[other.replica].broker == b.index)
		}
		if b.fill && gained > 0 && b.count.outside(gained) > 0 {
			return true
		}
	}
	return false
}

// takeIfBetter applies the given moves if they are allowed and make the model more balanced.
func (m *model) takeIfBetter(steps ...step) bool {
	change, allowed := m.effectOf(steps...)
	if !allowed || !change.isGain() {
		return false
	}
	m.take(steps...)
	return true
}

// take applies steps to the model. A step with a nil disk unassigns its replica.
func (m *model) take(steps ...step) {
	for _, s := range steps {
		m.unlist(s.replica)
		m.shift(s.replica, s.to)
		m.list(s.replica)
	}
}

// shift moves a replica in the model and updates the load totals. It does not update the disks'
// lists of movable replicas. To evaluate a move, shift the replica and then shift it back.
func (m *model) shift(r int32, to *disk) {
	replica := &m.replicas[r]
	if replica.disk != none {
		m.account(replica.partition, m.disks[replica.disk], -1)
	}
	replica.disk = none
	replica.broker = none
	if to != nil {
		replica.disk = to.index
		replica.broker = to.broker.index
		m.account(replica.partition, to, +1)
	}
}

func (m *model) account(p int32, d *disk, sign float64) {
	bytes := sign * m.partitions[p].bytes
	d.count.value += sign
	d.bytes.value += bytes
	d.broker.count.value += sign
	d.broker.bytes.value += bytes
	d.fileSystem.used += bytes
	if m.needsCopy(p, d) {
		d.fileSystem.incoming += bytes
	}
	t := &m.topics[m.partitions[p].topic]
	t.keepsRule = false
	if t.counts != nil {
		t.counts[d.broker.index] += int32(sign)
	}
}
