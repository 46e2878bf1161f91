package group

import (
	"math"
	"slices"

	"gregor/internal/coordinator/records"
	"gregor/internal/metadata"
)

// stateCheckIntervalMs is the interval at which a non-empty share group checks that the share
// coordinators have not lost the state of its partitions.
const stateCheckIntervalMs = 10 * 60 * 1000

// prepareState returns the share state that the share coordinators must initialize or delete for a
// group.
//
// It compares the subscribed topics with the partitions that the group has recorded as initialized.
// Heartbeats repeat the comparison until nothing is left to do, so failed or lost requests are
// retried.
func (m *Machine) prepareState(g *epochGroup) Work {
	if m.now < g.soft.retryMs {
		return Work{}
	}
	if m.isCurrent(g, &g.soft.ledgerFor) {
		return m.checkState(g)
	}
	l := m.ledger(g)
	if len(l) == 0 {
		// The group has no share state yet, so postpone the check for lost state.
		g.soft.checkMs = m.now + stateCheckIntervalMs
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

// subscribe adds a topic to the share group's list of known topics, and returns the partitions
// whose share state must be initialized.
//
// If the group already knows the topic, a partition without state starts at offset 0, as in Kafka
// 4.4 (KAFKA-20742). Such a partition was added later or has lost its state, so any other start
// could skip records that were written for this group.
func (l stateLedger) subscribe(topic *metadata.Topic) []SharePartition {
	if l[topic.ID] == nil {
		l.topic(topic.ID, topic.Name).isNew = true
	}
	t := l[topic.ID]
	switch {
	case t.deleting:
		// The topic's old share state must be deleted first. A later call then adds the topic as
		// new.
		return nil
	case t.isNew:
		return sharePartitions(topic, partitionsOf(topic), noStartOffset)
	}
	missing := without(partitionsOf(topic), t.initialized)
	t.beginInitializing(missing)
	return sharePartitions(topic, missing, 0)
}

// checkState returns a Work that asks the share coordinators whether they still have the state of
// the subscribed partitions. The check is due once after the group is loaded, and then every
// stateCheckIntervalMs.
//
// A delayed request can delete the state after the group has initialized it again. The partition's
// leader then refuses all consumers, and has no way to tell the group coordinator. Only this check
// finds the problem.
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
	// Some share state is missing. If the group has changed since the check began, that state may
	// have been deleted on purpose, so just check again. Compare the group pointers as well as the
	// epochs, because a deleted and re-created group goes through the same epochs.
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

// stateChanged records in the share group which partitions the share coordinators have initialized
// or deleted.
func (m *Machine) stateChanged(g *epochGroup, w *Work) {
	l := m.ledger(g)
	for id, deleted := range byTopic(w.Delete) {
		switch t := l[id]; {
		case t == nil:
		case !t.deleting:
			// The share coordinators have just deleted the topic's old state, but the group has
			// already subscribed to the topic again. The deletion may also have hit the new state,
			// so check soon whether that still exists.
			g.soft.checkMs = 0
		case m.areAllPartitions(id, deleted):
			delete(l, id)
		}
	}
	for id, done := range byTopic(w.Initialize) {
		t := l[id]
		if t == nil {
			continue
		}
		// Record a newly subscribed topic as initialized only once all its partitions are.
		// Otherwise the failed partitions would look as if they were added later, and would start
		// at offset 0 regardless of share.auto.offset.reset.
		if t.isNew && m.areAllPartitions(id, done) {
			t.beginInitializing(done)
		}
		t.endInitializing(done)
	}
	m.storeLedger(g, l)

	// An earlier group with this id may have left share state with a higher epoch. The share
	// coordinators would then refuse every offset reset of this group. So raise the group's epoch
	// to match, unless that risks an overflow.
	if w.FoundEpoch > g.epoch && w.FoundEpoch < math.MaxInt32/2 {
		m.write(g.epochRecord(w.FoundEpoch, g.topicsHash, nil))
	}
}

// deleteState marks the chosen topics of a share group as being deleted, and returns the work that
// deletes their state at the share coordinators.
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

// areAllPartitions reports whether partitions, which must have no duplicates, lists every partition
// of the topic. The topic must exist or be in the trash.
func (m *Machine) areAllPartitions(id records.UUID, partitions []int32) bool {
	return len(partitions) >= len(m.cluster.keptTopic(id).Partitions)
}

// allSharePartitions returns every partition of the topic, which must exist or be in the trash.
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
