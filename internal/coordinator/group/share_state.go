package group

import (
	"bytes"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/records"
	"gregor/internal/metadata"
)

// stateLedger says which partitions of a share group have state at the share coordinators. A change takes three steps: the group stores
// that it is initializing or deleting, the share coordinators do it, and the group stores that it is done. So no state is forgotten in a
// failover, and no partition is assigned before it has state.
type stateLedger struct{ initializing, initialized, deleting assign.Tasks }

func tasksOf(list []records.NamedPartitions) (ts assign.Tasks) {
	for _, t := range list {
		ts = ts.Add(setOf(t.TopicID), assign.Active, t.Partitions)
	}
	return ts.Sorted()
}

// addTopic adds all partitions of a topic, which may be nil.
func addTopic(ts assign.Tasks, t *metadata.Topic) assign.Tasks {
	for p := 0; t != nil && p < len(t.Partitions); p++ {
		ts = append(ts, assign.Task{Set: setOf(t.ID), Partition: int32(p)})
	}
	return ts
}

func (m *Machine) ledger(g *epochGroup) stateLedger {
	l := stateLedger{initializing: tasksOf(g.shared.Initializing), initialized: tasksOf(g.shared.Initialized)}
	for _, t := range g.shared.Deleting {
		l.deleting = addTopic(l.deleting, m.cluster.Topics.TopicByID(t.TopicID))
	}
	l.deleting = l.deleting.Sorted()
	return l
}

// ledgerRecord returns the record of a ledger, without deleted topics.
func (m *Machine) ledgerRecord(g *epochGroup, l stateLedger) *records.ShareTopics {
	list := func(ts assign.Tasks) []records.NamedPartitions {
		return convert(m.named(slices.Clone(ts).Sorted()), func(t kmsg.AssignmentTopicPartition) records.NamedPartitions {
			return records.NamedPartitions{TopicID: t.TopicID, Name: t.Topic, Partitions: t.Partitions}
		})
	}
	r := &records.ShareTopics{Group: g.id, Initializing: list(l.initializing), Initialized: list(l.initialized)}
	for _, t := range list(l.deleting) {
		r.Deleting = append(r.Deleting, records.NamedTopic{TopicID: t.TopicID, Name: t.Name})
	}
	return r
}

// storeLedger writes a ledger if it has changed. It returns false if the ledger is too large.
func (m *Machine) storeLedger(g *epochGroup, l stateLedger) bool {
	r := m.ledgerRecord(g, l)
	if !m.fits(r) {
		m.logger.Error("the partitions of a share group do not fit into a record, so it gets no more; raise the limit", "group", g.id, "setting", "max.message.bytes of "+Topic)
		return false
	}
	if !bytes.Equal(records.Encode(r).Value, records.Encode(&g.shared).Value) {
		m.write(r)
	}
	return true
}

func (m *Machine) sharePartitions(ts assign.Tasks) (out []SharePartition) {
	for _, t := range m.named(ts) {
		for _, p := range t.Partitions {
			out = append(out, SharePartition{t.Topic, t.TopicID, p, -1})
		}
	}
	return out
}

func (p SharePartition) task() assign.Task {
	return assign.Task{Set: setOf(p.TopicID), Partition: p.Partition}
}

// prepareState starts to initialize the subscribed partitions that have no state, and repeats changes that have not ended.
func (m *Machine) prepareState(g *epochGroup) Work {
	l := m.ledger(g)
	var subscribed assign.Tasks
	for _, name := range g.consumed() {
		subscribed = addTopic(subscribed, m.cluster.Topics.Topic(name))
	}
	_, missing := subscribed.Split(func(t assign.Task) bool { return l.initialized.Has(t) || l.deleting.Has(t) })
	l.initializing = append(l.initializing, missing...).Sorted()
	if !m.storeLedger(g, l) || m.now < g.soft.retryMs {
		return Work{}
	}
	w := Work{Group: g.id, StateEpoch: g.epoch, Initialize: m.sharePartitions(l.initializing), Delete: m.sharePartitions(l.deleting)}
	if !w.IsEmpty() {
		g.soft.retryMs = m.now + m.cluster.InitializeRetryMs
	}
	return w
}

// stateChanged stores what the share coordinators have done.
func (m *Machine) stateChanged(g *epochGroup, w *Work) {
	l := m.ledger(g)
	var done assign.Tasks
	done, l.initializing = l.initializing.Split(assign.Tasks(convert(w.Initialize, SharePartition.task)).Sorted().Has)
	l.initialized = append(l.initialized, done...)
	_, l.deleting = l.deleting.Split(assign.Tasks(convert(w.Delete, SharePartition.task)).Sorted().Has)
	m.storeLedger(g, l)
	if w.Fenced { // by what an earlier group of this name has left behind
		m.updateEpoch(g, true)
	}
}

// deleteState starts to delete the state of the topics whose sets are chosen.
func (m *Machine) deleteState(g *epochGroup, chosen func(assign.Task) bool) Work {
	l := m.ledger(g)
	l.deleting = append(l.deleting, slices.DeleteFunc(slices.Concat(l.initializing, l.initialized), func(t assign.Task) bool { return !chosen(t) })...)
	l.initializing, l.initialized = slices.DeleteFunc(l.initializing, chosen), slices.DeleteFunc(l.initialized, chosen)
	m.storeLedger(g, l)
	deleting, _ := m.ledger(g).deleting.Split(chosen)
	w := Work{Group: g.id, Delete: m.sharePartitions(deleting)}
	if !w.IsEmpty() {
		g.soft.retryMs = m.now + m.cluster.InitializeRetryMs
	}
	return w
}
