package group

import (
	"math"
	"slices"

	"gregor/internal/coordinator/records"
	"gregor/internal/metadata"
)

// stateCheckIntervalMs is how often a share group with members checks that its initialized partitions have their state.
const stateCheckIntervalMs = 10 * 60 * 1000

// prepareState returns what the share coordinators must do for a group with members.
//
// It derives that from the ledger, the subscriptions and the topics alone. soft.ledgerFor only remembers a comparison that found nothing
// to do, so neither another event nor work that fails or is lost can make it overlook a partition.
func (m *Machine) prepareState(g *epochGroup) Work {
	if m.now < g.soft.retryMs {
		return Work{}
	}
	if m.isCurrent(g, &g.soft.ledgerFor) {
		return m.checkState(g)
	}
	l := m.ledger(g)
	if len(l) == 0 {
		g.soft.checkMs = m.now + stateCheckIntervalMs // this coordinator will see all state being created
	}
	w := Work{Group: g.id, StateEpoch: g.epoch}
	for _, name := range g.consumed() {
		if topic := m.cluster.Topics.Topic(name); topic != nil {
			w.Initialize = append(w.Initialize, l.subscribe(topic)...)
		}
	}
	for _, id := range sortedIDs(l) {
		if l[id].deleting {
			w.Delete = append(w.Delete, m.allSharePartitions(id)...)
		}
	}
	if !m.storeLedger(g, l) {
		w.Initialize = nil
		return w
	}
	if w.IsEmpty() {
		g.soft.ledgerFor = m.inputsOf(g)
		return m.checkState(g)
	}
	g.soft.retryMs = m.now + m.cluster.InitializeRetryMs
	return w
}

// subscribe notes that the group reads a topic, and returns the partitions that need state.
//
// A partition of a topic that the group already knows starts at offset 0, as in Kafka 4.4 (KAFKA-20742). It was added later, or has lost
// its state, so any other start could skip records that were written for this group.
func (l stateLedger) subscribe(topic *metadata.Topic) []SharePartition {
	if l[topic.ID] == nil {
		l.topic(topic.ID, topic.Name).isNew = true
	}
	t := l[topic.ID]
	switch {
	case t.deleting:
		return nil // afterwards it is new
	case t.isNew:
		return sharePartitions(topic, partitionsOf(topic), noStartOffset)
	}
	missing := without(partitionsOf(topic), t.initialized)
	t.beginInitializing(missing)
	return sharePartitions(topic, missing, 0)
}

// checkState asks whether the subscribed partitions still have their state: once after loading, and then rarely. A deletion that arrives
// late, here or in Apache Kafka, can leave a partition initialized without state. Its leader would refuse all consumers for ever, and has
// no way to tell the group.
func (m *Machine) checkState(g *epochGroup) Work {
	if m.now < g.soft.checkMs {
		return Work{}
	}
	g.soft.checkMs = m.now + stateCheckIntervalMs
	w := Work{Group: g.id, StateEpoch: g.epoch, checker: g}
	for _, name := range g.consumed() {
		if topic := m.cluster.Topics.Topic(name); topic != nil {
			w.Check = append(w.Check, sharePartitions(topic, partitionsOf(topic), noStartOffset)...)
		}
	}
	return w
}

// stateChecked marks the partitions that have lost their state, so that they are initialized again.
func (m *Machine) stateChecked(g *epochGroup, w *Work) {
	if len(w.Missing) == 0 {
		return
	}
	// The members may have left, and the state been deleted on purpose. A group that is then created again has the same epochs.
	if w.checker != g || w.StateEpoch != g.epoch {
		g.soft.checkMs = 0
		return
	}
	l := m.ledger(g)
	for id, missing := range byTopic(w.Missing) {
		t := l[id]
		if t == nil || t.initialized == nil {
			continue
		}
		m.logger.Warn("partitions of a share group have lost their state, so their records are delivered again from the start",
			"group", g.id, "topic", t.name, "partitions", len(missing))
		t.initialized = without(t.initialized, missing)
		t.beginInitializing(missing)
	}
	m.storeLedger(g, l)
}

// stateChanged stores what the share coordinators have done.
func (m *Machine) stateChanged(g *epochGroup, w *Work) {
	l := m.ledger(g)
	for id, deleted := range byTopic(w.Delete) {
		switch t := l[id]; {
		case t == nil:
		case !t.deleting:
			g.soft.checkMs = 0 // this deletion may have come after the next initialization
		case m.areAllPartitions(id, deleted):
			delete(l, id)
		}
	}
	for id, done := range byTopic(w.Initialize) {
		t := l[id]
		if t == nil {
			continue
		}
		// A new topic becomes known as a whole. Otherwise the partitions that have failed would look as if they were added later.
		if t.isNew && m.areAllPartitions(id, done) {
			t.beginInitializing(done)
		}
		t.endInitializing(done)
	}
	m.storeLedger(g, l)

	// An earlier group of this name may have left state with a later epoch, which would fence every reset. The group skips to that epoch,
	// unless too few would be left after it.
	if w.FoundEpoch > g.epoch && w.FoundEpoch < math.MaxInt32/2 {
		m.write(g.epochRecord(w.FoundEpoch, g.topicsHash, nil))
	}
}

// deleteState starts to delete the state of the chosen topics.
func (m *Machine) deleteState(g *epochGroup, isChosen func(id records.UUID) bool) Work {
	l := m.ledger(g)
	w := Work{Group: g.id}
	for _, id := range sortedIDs(l) {
		if isChosen(id) {
			l[id] = &ledgerTopic{name: l[id].name, deleting: true}
			w.Delete = append(w.Delete, m.allSharePartitions(id)...)
		}
	}
	m.storeLedger(g, l)
	if !w.IsEmpty() {
		g.soft.retryMs = m.now + m.cluster.InitializeRetryMs
	}
	return w
}

func partitionsOf(topic *metadata.Topic) []int32 {
	partitions := make([]int32, len(topic.Partitions))
	for i := range partitions {
		partitions[i] = int32(i)
	}
	return partitions
}

// areAllPartitions reports whether a list without duplicates has all partitions of a topic in the ledger.
func (m *Machine) areAllPartitions(id records.UUID, partitions []int32) bool {
	return len(partitions) >= len(m.cluster.keptTopic(id).Partitions)
}

// allSharePartitions returns the partitions of a topic in the ledger.
func (m *Machine) allSharePartitions(id records.UUID) []SharePartition {
	topic := m.cluster.keptTopic(id)
	return sharePartitions(topic, partitionsOf(topic), noStartOffset)
}

func sharePartitions(topic *metadata.Topic, partitions []int32, startOffset int64) []SharePartition {
	return convert(partitions, func(p int32) SharePartition {
		return SharePartition{Topic: topic.Name, TopicID: topic.ID, Partition: p, StartOffset: startOffset}
	})
}

// byTopic returns the sorted partitions of each topic.
func byTopic(list []SharePartition) map[records.UUID][]int32 {
	partitions := map[records.UUID][]int32{}
	for _, p := range list {
		partitions[p.TopicID] = append(partitions[p.TopicID], p.Partition)
	}
	for _, of := range partitions {
		slices.Sort(of)
	}
	return partitions
}
