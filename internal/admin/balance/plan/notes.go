package plan

import (
	"fmt"
	"math"
	"slices"

	"gregor/internal/base/words"
)

// notes returns sentences that explain what the plan skips, and what stays uneven.
func (m *model) notes(after []Load) []string {
	notes := append(m.notesOnDifferences(m.open), m.noteOnMoving(), m.noteOnLostRacks())
	if m.goal.Even || m.goal.Relieve || m.hasDemands() {
		notes = append(notes, m.noteOnFullDisks())
	}
	if m.goal.Even || len(m.goal.Fill) > 0 {
		notes = append(notes, m.notesOnClosedBrokers()...)
		notes = append(notes, m.noteOnLeaderless())
	}
	if m.isCutShort {
		// The planner stopped at its work limit. That alone may explain the remaining imbalance, so
		// omit the other explanations.
		notes = append(notes, "The cluster is too large and too uneven to plan everything at once. Balance it again after these moves.")
	} else if m.goal.Even {
		notes = append(notes, m.notesOnRacks()...)
		notes = append(notes, m.noteOnCounts(), m.noteOnBytes(), m.noteOnDisks(), m.noteOnTopics(), m.noteOnLeaders(after))
	}
	notes = slices.DeleteFunc(notes, func(note string) bool { return note == "" })
	if len(notes) == 0 {
		return nil
	}
	return notes
}

func (m *model) hasDemands() bool {
	return m.goal.ReplicationFactor > 0 || len(m.goal.Empty) > 0 || len(m.goal.EmptyDirs) > 0
}

// noteOnPartitions finds the partitions that match a predicate, among the topics being balanced. It
// inserts a phrase like "3 partitions, such as orders-0" into a format string. It returns "" if
// none matches.
func (m *model) noteOnPartitions(sentence string, holds func(p int32) bool) string {
	n := 0
	var first int32
	for i := range m.partitions {
		if m.topics[m.partitions[i].topic].selected && holds(int32(i)) {
			if n == 0 {
				first = int32(i)
			}
			n++
		}
	}
	switch n {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf(sentence, "the partition "+m.nameOf(first))
	}
	return fmt.Sprintf(sentence, fmt.Sprintf("%d partitions, such as %s", n, m.nameOf(first)))
}

// noteOnBrokers finds the brokers that match a predicate, and inserts their ids into a format
// string. It returns "" if none matches.
func (m *model) noteOnBrokers(sentence string, holds func(b *broker) bool) string {
	var ids []int32
	for _, b := range m.brokers {
		if holds(b) {
			ids = append(ids, b.id)
		}
	}
	if len(ids) == 0 {
		return ""
	}
	return fmt.Sprintf(sentence, brokersNamed(ids))
}

func (m *model) noteOnMoving() string {
	return m.noteOnPartitions("The plan skips partitions that are already being moved: %s.", func(p int32) bool {
		return m.given(p).Moving
	})
}

func (m *model) noteOnLeaderless() string {
	return m.noteOnPartitions("Partitions without a leader cannot be copied, and stay where they are: %s.", func(p int32) bool {
		return m.partitions[p].frozen && !m.given(p).Moving
	})
}

func (m *model) noteOnLostRacks() string {
	if !m.hasDemands() {
		return ""
	}
	return m.noteOnPartitions("There will be fewer racks than before for %s.", m.hasLostRacks)
}

func (m *model) notesOnClosedBrokers() []string {
	down := m.noteOnBrokers("A broker that is down keeps its replicas and gets no more: %s.", func(b *broker) bool {
		return b.down && !b.leaving
	})
	cordoned := m.noteOnBrokers("A broker whose log directories are cordoned or offline keeps its replicas and gets no more: %s.",
		func(b *broker) bool { return !b.open && !b.down && !b.leaving })
	return []string{down, cordoned}
}

func (m *model) notesOnRacks() []string {
	if len(m.racks) < 2 {
		return nil
	}
	missing := m.noteOnBrokers("The brokers without broker.rack count as one rack: %s.", func(b *broker) bool {
		return b.open && m.rackName(b) == ""
	})
	spread := m.noteOnPartitions(
		"Disk space, a broker's settings or a replica that cannot move prevents a better spread over the racks for %s.",
		func(p int32) bool {
			for i := range m.replicasOf(p) {
				if !m.partitions[p].frozen && m.isBadlySpread(m.partitions[p].first+int32(i)) {
					return true
				}
			}
			return false
		})
	return []string{missing, spread}
}

func (m *model) noteOnFullDisks() string {
	sentence := fmt.Sprintf("A disk will be more than %.0f %%%% full on %%s. Add a broker or a disk, or delete data.", 100*nearlyFull)
	return m.noteOnBrokers(sentence, func(b *broker) bool {
		return slices.ContainsFunc(b.disks, func(d *disk) bool { return !d.leaving && d.fileSystem.isNearlyFull() })
	})
}

// extremes returns the brokers with the lowest and the highest value of a measure, among the
// brokers that may receive replicas.
func (m *model) extremes(of func(b *broker) float64) (least, most *broker) {
	for _, b := range m.open {
		if least == nil || of(b) < of(least) {
			least = b
		}
		if most == nil || of(b) > of(most) {
			most = b
		}
	}
	return least, most
}

// obstacle explains why two brokers cannot be evened out, or returns "" if the reason is unknown.
func (m *model) obstacle(least, most *broker) string {
	switch {
	case len(m.notesOnDifferences([]*broker{least})) > 0:
		return fmt.Sprintf("broker %d has other settings", least.id)
	case len(m.goal.Topics) > 0:
		return "only some topics may move"
	case least.rack != most.rack && len(m.racks[least.rack]) != len(m.racks[most.rack]):
		return "their racks have different numbers of brokers"
	case least.capacity()-least.bytes.value < most.bytes.value-least.bytes.value:
		return fmt.Sprintf("broker %d is short of disk space", least.id)
	}
	return ""
}

func (m *model) noteOnCounts() string {
	least, most := m.extremes(func(b *broker) float64 { return b.count.value })
	if least == nil || most.count.value-least.count.value <= 1 {
		return ""
	}
	obstacle := m.obstacle(least, most)
	if obstacle == "" {
		obstacle = "racks, disk space or cordons allow no more moves"
	}
	return fmt.Sprintf("Broker %d will have %s and broker %d will have %.0f, because %s.",
		most.id, words.Count(int(most.count.value), "replica"), least.id, least.count.value, obstacle)
}

func (m *model) noteOnBytes() string {
	least, most := m.extremes(func(b *broker) float64 { return b.bytes.value })
	if least == nil || most.bytes.value-least.bytes.value <= 4*byteMargin((most.bytes.value+least.bytes.value)/2) {
		return ""
	}
	obstacle := m.obstacle(least, most)
	if obstacle == "" {
		obstacle = "the partitions are too few or too different in size. More partitions for the largest topics would help"
	}
	return fmt.Sprintf("Broker %d will have %s and broker %d will have %s, because %s.",
		most.id, words.Size(most.bytes.value), least.id, words.Size(least.bytes.value), obstacle)
}

func (m *model) noteOnDisks() string {
	sentence := "The sizes of the partitions or of the disks keep the log directories uneven on %s."
	return m.noteOnBrokers(sentence, func(b *broker) bool {
		least := math.Inf(1)
		most := 0.0
		for _, d := range b.openDiskBins() {
			least = min(least, d.bytes.value)
			most = max(most, d.bytes.value)
		}
		return most-least > 4*byteMargin((most+least)/2)
	})
}

func (m *model) noteOnTopics() string {
	var names []string
	for i, t := range m.topics {
		if t.wasUneven && t.differences == nil {
			names = append(names, m.cluster.Topics[i].Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("Racks, disk space and even brokers come first, and leave no way to spread these topics evenly: %s.", someOf(names))
}

func (m *model) noteOnLeaders(after []Load) string {
	least, most := m.extremes(func(b *broker) float64 { return float64(after[b.index].Leaders) })
	if least == nil || after[most.index].Leaders-after[least.index].Leaders <= 1 {
		return ""
	}
	return fmt.Sprintf(
		"Broker %d will lead %s and broker %d will lead %d, because a broker can only lead partitions for which it is in sync.",
		most.id, words.Count(after[most.index].Leaders, "partition"), least.id, after[least.index].Leaders)
}

// nameOf returns the name of a partition, such as "orders-0".
func (m *model) nameOf(p int32) string {
	t := m.partitions[p].topic
	return fmt.Sprintf("%s-%d", m.cluster.Topics[t].Name, p-m.topics[t].firstPartition)
}

func brokersNamed(ids []int32) string {
	if len(ids) == 1 {
		return "broker " + someOf(ids)
	}
	return "brokers " + someOf(ids)
}

// someOf formats a list, as in "1, 2 and 3". Items after the fifth are only counted.
func someOf[T any](things []T) string {
	const most = 5
	if len(things) > most {
		return words.Some(things, most)
	}
	return words.Enumerate(things)
}
