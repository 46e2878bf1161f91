package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
)

// Kafka's texts for errors that need no more words.
const (
	notEmptyText     = "The group is not empty."
	unknownTopicText = "This server does not host this topic-partition."
)

// alterShareOffsets sets where an empty share group starts, and creates it if necessary. The new epoch fences partition leaders that
// still have the old state.
func (m *Machine) alterShareOffsets(req *kmsg.AlterShareGroupOffsetsRequest, r *kmsg.AlterShareGroupOffsetsResponse, work *Work) *failure {
	g, f := m.groupFor(&beat{kind: Share, group: req.GroupID})
	switch {
	case f != nil:
		return f
	case len(g.members) > 0:
		return fail(kerr.NonEmptyGroup, notEmptyText)
	}
	l, w := m.ledger(g), Work{Group: g.id}
	for _, t := range req.Topics {
		rt := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: t.Topic}
		if topic := m.cluster.Topics.Topic(t.Topic); topic != nil {
			rt.TopicID = topic.ID
		}
		for _, p := range t.Partitions {
			rp := kmsg.AlterShareGroupOffsetsResponseTopicPartition{Partition: p.Partition}
			switch sp := (SharePartition{t.Topic, rt.TopicID, p.Partition, p.StartOffset}); {
			case p.Partition < 0 || p.Partition >= m.cluster.partitions(t.Topic):
				rp.ErrorCode, rp.ErrorMessage = kerr.UnknownTopicOrPartition.Code, new(unknownTopicText)
			case l.deleting.Has(sp.task()):
				rp.ErrorCode, rp.ErrorMessage = invalid("The deletion of this topic's offsets has not ended. Delete them again first.").fields()
			default:
				if w.Initialize = append(w.Initialize, sp); !l.initialized.Has(sp.task()) {
					l.initializing = append(l.initializing, sp.task())
				}
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	if w.IsEmpty() {
		return nil
	}
	if !m.fits(m.ledgerRecord(g, l)) {
		return tooLarge("list of the group's partitions")
	}
	if m.epochGroups[g.id] == nil {
		m.epochGroups[g.id] = g
		m.write(g.epochRecord(firstEpoch, 0, nil))
	} else {
		m.updateEpoch(g, true)
	}
	m.storeLedger(g, l)
	w.StateEpoch = g.epoch
	*work, g.soft.retryMs = w, m.now+m.cluster.InitializeRetryMs
	return nil
}

// deleteShareOffsets deletes the state of topics in an empty share group.
func (m *Machine) deleteShareOffsets(req *kmsg.DeleteShareGroupOffsetsRequest, r *kmsg.DeleteShareGroupOffsetsResponse, work *Work) *failure {
	g, f := m.find(req.GroupID, Share)
	switch {
	case f != nil:
		return f
	case len(g.members) > 0:
		return fail(kerr.NonEmptyGroup, notEmptyText)
	}
	chosen, hasState := map[string]bool{}, map[string]bool{}
	for _, t := range req.Topics {
		chosen[m.setOfTopic(g, t.Topic)] = true
	}
	*work = m.deleteState(g, func(t assign.Task) bool { return chosen[t.Set] })
	for _, p := range work.Delete {
		hasState[p.Topic] = true
	}
	for _, t := range req.Topics {
		rt := kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: t.Topic}
		switch topic := m.cluster.Topics.Topic(t.Topic); {
		case topic == nil:
			rt.ErrorCode, rt.ErrorMessage = kerr.UnknownTopicOrPartition.Code, new(unknownTopicText)
		case !hasState[t.Topic]:
			rt.ErrorCode, rt.ErrorMessage = kerr.UnknownTopicOrPartition.Code, new("There is no offset information to delete.")
		default:
			rt.TopicID = topic.ID
		}
		r.Topics = append(r.Topics, rt)
	}
	return nil
}

// sharedPartitions lists the partitions that a group has state for. The share coordinators know the offsets.
func (m *Machine) sharedPartitions(req kmsg.DescribeShareGroupOffsetsRequestGroup) kmsg.DescribeShareGroupOffsetsResponseGroup {
	r := kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: req.GroupID}
	g := m.epochGroups[req.GroupID]
	if g == nil {
		return r
	}
	for _, t := range m.named(tasksOf(g.shared.Initialized)) {
		rt := kmsg.DescribeShareGroupOffsetsResponseGroupTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			rt.Partitions = append(rt.Partitions, kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{Partition: p})
		}
		r.Topics = append(r.Topics, rt)
	}
	return r
}
