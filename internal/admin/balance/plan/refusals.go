package plan

import (
	"fmt"
	"math"
	"slices"

	"gregor/internal/base/words"
)

func refuse(format string, args ...any) error { return &Refusal{Reason: fmt.Sprintf(format, args...)} }

// checkGoal refuses an impossible replication factor, and unknown topics or directories. An unknown
// broker in Empty is accepted, because it is already empty.
func (m *model) checkGoal() error {
	factor := m.goal.ReplicationFactor
	if factor < 0 || factor > math.MaxInt16 {
		return refuse("The replication factor must be between 1 and %d, not %d.", math.MaxInt16, factor)
	}
	if factor > len(m.brokers) {
		return refuse("A replication factor of %d needs as many brokers, and the cluster has %d. Add brokers, or choose a lower factor.",
			factor, len(m.brokers))
	}
	if len(m.goal.Topics) > 0 {
		exists := make(map[string]bool, len(m.cluster.Topics))
		for _, t := range m.cluster.Topics {
			exists[t.Name] = true
		}
		for _, name := range m.goal.Topics {
			if !exists[name] {
				return refuse("The topic %q does not exist, or you may not describe it.", name)
			}
		}
	}
	for _, name := range m.goal.EmptyDirs {
		err := m.checkDir(name)
		if err != nil {
			return err
		}
	}
	return nil
}

func (m *model) checkDir(name DirName) error {
	b := m.cluster.Broker(name.Broker)
	if b == nil {
		return refuse("The cluster has no broker %d.", name.Broker)
	}
	var paths []string
	for _, dir := range b.Dirs {
		paths = append(paths, dir.Path)
	}
	if len(paths) == 0 {
		return refuse("Broker %d has not described its log directories, so it is not known what is in %q. Try again when it runs.",
			name.Broker, name.Path)
	}
	if !slices.Contains(paths, name.Path) {
		return refuse("Broker %d has no log directory %q. It has %s.", name.Broker, name.Path, someOf(paths))
	}
	return nil
}

// checkFrozen returns an error if the goal requires moving partition p, but p has no leader to copy
// from.
func (m *model) checkFrozen(p int32) error {
	given := m.given(p)
	if !m.topics[m.partitions[p].topic].selected || given.Moving || !m.mustChange(given) {
		return nil
	}
	return refuse("The partition %s has no leader, so there is nothing to copy it from. Start the broker that had it in sync; "+
		"its replicas are on %s. If that broker is lost for good, use `gregor recover`.", m.nameOf(p), brokersNamed(given.Brokers()))
}

// checkFactor refuses to lower the replication factor below min.insync.replicas.
func (m *model) checkFactor(p int32) error {
	t := &m.cluster.Topics[m.partitions[p].topic]
	factor := int(m.partitions[p].factor)
	if factor >= len(m.given(p).Replicas) || factor >= t.MinISR {
		return nil
	}
	return refuse("The topic %s has min.insync.replicas=%d, which a replication factor of %d cannot meet. "+
		"Lower min.insync.replicas of the topic first, or choose a factor of at least %d.", t.Name, t.MinISR, factor, t.MinISR)
}

// refuseWithoutPlace explains why no broker can take a replica.
func (m *model) refuseWithoutPlace(r int32) error {
	p := m.replicas[r].partition
	if err := m.refuseBarred(p, m.open...); err != nil {
		return err
	}
	usable := 0
	var down, cordoned, full []int32
	for _, b := range m.brokers {
		switch {
		case m.hasReplica(p, b):
			usable++
		case b.leaving:
		case b.down:
			down = append(down, b.id)
		case b.open && m.canCopyWithin(p, b) && !m.wasDroppedOutOfSync(p, b):
			full = append(full, b.id)
		case slices.ContainsFunc(b.disks, func(d *disk) bool { return d.cordoned && !d.leaving }):
			cordoned = append(cordoned, b.id)
		}
	}
	if len(full) > 0 {
		return m.refuseWithoutSpace(p, full)
	}
	reason := fmt.Sprintf("The partition %s needs %s for its replication factor of %d, and only %d could hold it.",
		m.nameOf(p), words.Count(int(m.partitions[p].factor), "broker"), m.partitions[p].factor, usable)
	if len(down) > 0 {
		reason += fmt.Sprintf(" Down: %s.", brokersNamed(down))
	}
	if len(cordoned) > 0 {
		reason += fmt.Sprintf(" Cordoned: %s.", brokersNamed(cordoned))
	}
	if m.goal.ReplicationFactor > 0 {
		return refuse("%s Add a broker, or choose a lower factor.", reason)
	}
	if m.partitions[p].factor == 1 {
		return refuse("%s Add a broker first.", reason)
	}
	return refuse("%s Add a broker first, or lower the factor with `gregor balance --replication-factor %d --topic %s`.",
		reason, max(usable, 1), words.Command(m.cluster.Topics[m.partitions[p].topic].Name))
}

func (m *model) refuseWithoutSpace(p int32, full []int32) error {
	return refuse("There is not enough free disk space for the partition %s (%s): with the other replicas that must move, it would "+
		"make the disks of %s more than %.0f %% full. Add a broker or a disk, or delete data.",
		m.nameOf(p), words.Size(m.partitions[p].bytes), brokersNamed(full), 100*demandedFull)
}

// racksOf counts the racks that a partition's replicas are in, before and after the moves planned
// so far. The first count ignores brokers without a rack name.
func (m *model) racksOf(p int32) (before, now int) {
	racks := make([]int32, 0, 8)
	for _, r := range m.given(p).Replicas {
		b := m.byID[r.Broker]
		if m.rackName(b) != "" && !slices.Contains(racks, b.rack) {
			racks = append(racks, b.rack)
		}
	}
	before = len(racks)
	racks = racks[:0]
	for _, r := range m.replicasOf(p) {
		if r.broker != none && !slices.Contains(racks, m.brokers[r.broker].rack) {
			racks = append(racks, m.brokers[r.broker].rack)
		}
	}
	return before, len(racks)
}

// hasLostRacks reports whether a partition spans fewer racks than before. It returns false if every
// replica is still in a rack of its own, as after lowering the replication factor.
func (m *model) hasLostRacks(p int32) bool {
	if len(m.racks) < 2 {
		return false
	}
	before, now := m.racksOf(p)
	return now < min(before, int(m.partitions[p].factor))
}

// checkRacks returns a refusal if partition p now spans fewer racks than before. moved is the
// replica that was just placed.
func (m *model) checkRacks(p int32, moved int32) error {
	if !m.hasLostRacks(p) {
		return nil
	}
	var full []int32
	for _, b := range m.open {
		if m.othersInRack(moved, b.rack) > 0 {
			continue
		}
		if err := m.refuseBarred(p, b); err != nil {
			return err
		}
		if !m.hasReplica(p, b) && m.canCopyWithin(p, b) && !m.wasDroppedOutOfSync(p, b) {
			full = append(full, b.id)
		}
	}
	if len(full) > 0 {
		return m.refuseWithoutSpace(p, full)
	}
	lost := ""
	for _, r := range m.given(p).Replicas {
		b := m.byID[r.Broker]
		if m.rackName(b) != "" && m.othersInRack(moved, b.rack) == 0 && m.diskOf(moved).broker.rack != b.rack {
			lost = m.rackName(b)
		}
	}
	before, now := m.racksOf(p)
	return refuse("The partition %s is in %d racks and would be left in %d, because no broker in the rack %q can take it. "+
		"Add a broker to that rack or to a new one first, or lower the replication factor of the topic to %d.",
		m.nameOf(p), before, now, lost, now)
}
