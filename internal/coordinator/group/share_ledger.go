package group

import (
	"bytes"
	"maps"
	"slices"

	"gregor/internal/coordinator/records"
	"gregor/internal/protocol/ident"
)

// stateLedger records which partitions of a share group have state at the share coordinators. A
// change takes three steps: the group stores its intent to initialize or delete state, the share
// coordinators make the change, and the group stores that it is done. So a failover leaves no state
// that the group does not know of, and no partition is assigned before it has state.
//
// A stateLedger is a working copy. Changes take effect only when storeLedger writes it.
type stateLedger map[records.UUID]*ledgerTopic

// ledgerTopic records which partitions of one topic have state at the share coordinators. Only one
// of these applies at a time:
//   - The group has just subscribed to the topic (isNew).
//   - The state is being deleted (deleting).
//   - The partitions are listed as initializing or initialized.
type ledgerTopic struct {
	name string

	// isNew is set from the group's first subscription to the topic until the topic's share state
	// is initialized. share.auto.offset.reset applies only to the partitions that are initialized
	// during this time. To survive a failover, the flag is stored in the group's record, as an
	// initializing topic with an empty partition list.
	isNew    bool
	deleting bool

	// initializing and initialized are sorted, disjoint lists of partitions.
	initializing []int32
	initialized  []int32
}

// readLedger decodes the record that says which partitions of a share group have state at the share
// coordinators. The record has three lists: initializing, initialized and deleting. Apache Kafka
// can leave a topic in two of them:
//
//   - Initializing and initialized counts as initialized. An offset reset has failed, and the
//     partition has kept its position.
//   - Deleting and initialized counts as initialized. An initialization finished after a deletion
//     began. Kafka keeps delivering records and never resumes the deletion, so the state may be in
//     use. If the state is in fact gone, checkState notices later.
//   - Deleting and initializing counts as deleting. The deletion must have begun last, because
//     beginning an initialization removes the topic from the deleting list.
//
// An offset reset that Kafka refused can leave negative partition numbers, which are ignored.
func readLedger(r *records.ShareTopics) stateLedger {
	l := stateLedger{}
	for _, stored := range r.Initialized {
		if partitions := validPartitions(stored.Partitions); partitions != nil {
			l.topic(stored.TopicID, stored.Name).initialized = partitions
		}
	}
	for _, stored := range r.Deleting {
		t := l.topic(stored.TopicID, stored.Name)
		t.deleting = t.initialized == nil
	}
	for _, stored := range r.Initializing {
		t := l.topic(stored.TopicID, stored.Name)
		if !t.deleting {
			t.initializing = without(validPartitions(stored.Partitions), t.initialized)
			t.isNew = t.initializing == nil && t.initialized == nil
		}
	}
	return l
}

// topic returns the ledger's entry for a topic, creating it if necessary.
func (l stateLedger) topic(id records.UUID, name string) *ledgerTopic {
	if l[id] == nil {
		l[id] = &ledgerTopic{name: name}
	}
	return l[id]
}

func sortedIDs[V any](topics map[records.UUID]V) []records.UUID {
	return slices.SortedFunc(maps.Keys(topics), func(a, b records.UUID) int { return bytes.Compare(a[:], b[:]) })
}

func (l stateLedger) record(group string) *records.ShareTopics {
	r := &records.ShareTopics{Group: group}
	for _, id := range sortedIDs(l) {
		t := l[id]
		if t.isNew || len(t.initializing) > 0 {
			r.Initializing = append(r.Initializing, records.NamedPartitions{TopicID: id, Name: t.name, Partitions: t.initializing})
		}
		if len(t.initialized) > 0 {
			r.Initialized = append(r.Initialized, records.NamedPartitions{TopicID: id, Name: t.name, Partitions: t.initialized})
		}
		if t.deleting {
			r.Deleting = append(r.Deleting, records.NamedTopic{TopicID: id, Name: t.name})
		}
	}
	return r
}

// beginInitializing marks the given sorted partitions as initializing, unless they are already
// initialized.
func (t *ledgerTopic) beginInitializing(partitions []int32) {
	t.isNew = false
	t.deleting = false
	t.initializing = union(t.initializing, without(partitions, t.initialized))
}

// endInitializing marks the given sorted partitions as initialized. It ignores partitions that are
// no longer marked as initializing.
func (t *ledgerTopic) endInitializing(partitions []int32) {
	waiting := without(t.initializing, partitions)
	t.initialized = union(t.initialized, without(t.initializing, waiting))
	t.initializing = waiting
}

// ledger returns a working copy of the list of partitions for which a share group has state. It
// omits permanently deleted topics.
func (m *Machine) ledger(g *epochGroup) stateLedger {
	l := readLedger(&g.shared)
	for id, t := range l {
		if topic := m.cluster.keptTopic(id); topic != nil {
			t.name = topic.Name
		} else {
			delete(l, id)
		}
	}
	return l
}

// storeLedger writes l to __consumer_offsets, unless it equals what is already stored for the
// group. It returns false if the record would exceed max.message.bytes.
func (m *Machine) storeLedger(g *epochGroup, l stateLedger) bool {
	r := l.record(g.id)
	if bytes.Equal(records.Encode(r).Value, records.Encode(&g.shared).Value) {
		return true
	}
	if !m.fits(r) {
		m.logger.Error("the partitions of a share group do not fit into a record, so it gets no more; raise the limit",
			"group", g.id, "setting", "max.message.bytes of "+ident.OffsetsTopic)
		g.soft.retryMs = m.now + m.cluster.InitializeRetryMs
		// Report a health problem that expires by itself at untilMs. If the group still needs the
		// partitions, a heartbeat will retry the write before then, and renew the problem.
		untilMs := g.soft.retryMs + m.cluster.InitializeRetryMs
		m.noteOversized(oversizedKey{g.id, "ledger"}, "its partitions do not fit into a record, so it gets no more",
			func() bool { return m.hasMembers(g) && m.now <= untilMs })
		return false
	}
	m.noteFits(g.id, "ledger", "")
	m.write(r)
	return true
}

// validPartitions returns a sorted copy without negative numbers, or nil if that is empty.
func validPartitions(partitions []int32) []int32 {
	return sortedSet(slices.DeleteFunc(slices.Clone(partitions), func(p int32) bool { return p < 0 }))
}

// without returns the partitions that are not in the sorted list others, or nil.
func without(partitions, others []int32) (rest []int32) {
	for _, p := range partitions {
		if _, found := slices.BinarySearch(others, p); !found {
			rest = append(rest, p)
		}
	}
	return rest
}

func union(a, b []int32) []int32 { return sortedSet(slices.Concat(a, b)) }
