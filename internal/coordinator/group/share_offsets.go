package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/records"
	"gregor/internal/protocol/lag"
	"gregor/internal/protocol/wire"
)

// These are Kafka's default messages for NON_EMPTY_GROUP and UNKNOWN_TOPIC_OR_PARTITION.
const (
	notEmptyText     = "The group is not empty."
	unknownTopicText = "This server does not host this topic-partition."
)

// alterShareOffsets resets the start offsets of an empty share group, and creates the group if
// necessary. It raises the group epoch, which becomes the new state epoch and fences partition
// leaders that still use the old state.
func (m *Machine) alterShareOffsets(req *kmsg.AlterShareGroupOffsetsRequest, r *kmsg.AlterShareGroupOffsetsResponse, work *Work) *failure {
	g, f := m.groupFor(&memberHeartbeat{kind: Share, group: req.GroupID})
	switch {
	case f != nil:
		return f
	case len(g.members) > 0:
		return fail(kerr.NonEmptyGroup, notEmptyText)
	}
	l := m.ledger(g)
	starts := map[records.UUID]map[int32]int64{} // if the request repeats a partition, the last offset wins
	for _, t := range req.Topics {
		r.Topics = append(r.Topics, m.acceptStarts(g, l, t, starts))
	}
	if len(starts) == 0 {
		return nil
	}
	w := m.planReset(g, l, starts)
	if !m.fits(l.record(g.id)) {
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
	*work = w
	g.soft.retryMs = m.now + m.cluster.InitializeRetryMs
	return nil
}

// acceptStarts validates the new start offsets of one topic, adds the valid offsets to starts, and
// returns the topic's part of the response.
func (m *Machine) acceptStarts(
	g *epochGroup, l stateLedger, t kmsg.AlterShareGroupOffsetsRequestTopic, starts map[records.UUID]map[int32]int64,
) kmsg.AlterShareGroupOffsetsResponseTopic {
	rt := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: t.Topic}
	if topic := m.cluster.Topics.Topic(t.Topic); topic != nil {
		rt.TopicID = topic.ID
	}
	size := m.cluster.partitions(t.Topic)
	// Refuse the reset while a request to delete the topic's share state may be in flight. That
	// request could arrive after the reset, and remove the new offsets. There is no such risk if
	// the deletion has already failed, or if an earlier coordinator began it.
	isBeingDeleted := l[rt.TopicID] != nil && l[rt.TopicID].deleting && m.now < g.soft.retryMs
	for _, p := range t.Partitions {
		rp := kmsg.AlterShareGroupOffsetsResponseTopicPartition{Partition: p.Partition}
		switch {
		case p.Partition < 0 || p.Partition >= size:
			rp.ErrorCode, rp.ErrorMessage = kerr.UnknownTopicOrPartition.Code, new(unknownTopicText)
		case isBeingDeleted:
			rp.ErrorCode, rp.ErrorMessage = invalid("The deletion of this topic's offsets has not ended. Try again later.").fields()
		default:
			if starts[rt.TopicID] == nil {
				starts[rt.TopicID] = map[int32]int64{}
			}
			starts[rt.TopicID][p.Partition] = p.StartOffset
		}
		rt.Partitions = append(rt.Partitions, rp)
	}
	return rt
}

// planReset returns the changes that the share coordinators must make to reset a share group.
// starts[topic][partition] is the new start offset. It also marks these partitions as initializing
// in l.
func (m *Machine) planReset(g *epochGroup, l stateLedger, starts map[records.UUID]map[int32]int64) Work {
	w := Work{Group: g.id, Reset: true}
	for _, id := range sortedIDs(starts) {
		topic := m.cluster.Topics.TopicByID(id)
		t := l.topic(id, topic.Name)
		named := slices.Sorted(maps.Keys(starts[id]))
		if t.deleting { // finish the pending deletion for the partitions that are not reset
			w.Delete = append(w.Delete, sharePartitions(topic, without(partitionsOf(topic), named), noStartOffset)...)
		}
		t.beginInitializing(named)
		for _, p := range named {
			w.Initialize = append(w.Initialize, SharePartition{Topic: topic.Name, TopicID: id, Partition: p, StartOffset: starts[id][p]})
		}
	}
	return w
}

// deleteShareOffsets deletes the state of topics in an empty share group.
func (m *Machine) deleteShareOffsets(
	req *kmsg.DeleteShareGroupOffsetsRequest, r *kmsg.DeleteShareGroupOffsetsResponse, work *Work,
) *failure {
	g, f := m.find(req.GroupID, Share)
	switch {
	case f != nil:
		return f
	case len(g.members) > 0:
		return fail(kerr.NonEmptyGroup, notEmptyText)
	}
	// Identify the topics by id. A deleted topic that can still be restored may have the same name
	// as a live one.
	chosen := map[records.UUID]bool{}
	for _, t := range req.Topics {
		if topic := m.cluster.Topics.Topic(t.Topic); topic != nil {
			chosen[topic.ID] = true
		}
	}
	*work = m.deleteState(g, func(id records.UUID) bool { return chosen[id] })
	hasState := map[string]bool{}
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

// sharedPartitions lists the partitions for which a share group has state. The response has no
// offsets: the caller must get them from the share coordinators.
func (m *Machine) sharedPartitions(req kmsg.DescribeShareGroupOffsetsRequestGroup) kmsg.DescribeShareGroupOffsetsResponseGroup {
	r := kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: req.GroupID}
	g := m.epochGroups[m.storedID(req.GroupID)]
	if g == nil {
		return r
	}
	if wire.HasOwnUse(&req.UnknownTags) {
		wire.SetLastUse(&r.UnknownTags, g.lastUseMs())
	}
	for _, t := range g.shared.Initialized {
		topic := m.cluster.Topics.TopicByID(t.TopicID)
		if topic == nil {
			continue
		}
		rt := kmsg.DescribeShareGroupOffsetsResponseGroupTopic{Topic: topic.Name, TopicID: t.TopicID}
		if lag.IsAsked(&req.UnknownTags) && m.hasUnsubscribed(g.id, topic.Name) {
			lag.SetUnsubscribed(&rt.UnknownTags)
		}
		for _, p := range t.Partitions {
			rt.Partitions = append(rt.Partitions, kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{Partition: p})
		}
		r.Topics = append(r.Topics, rt)
	}
	return r
}
