package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
	"gregor/internal/coordinator/records"
)

// deletion is the result of DeleteGroups. A share group may still have state at the share
// coordinators, which must be deleted before the group. The work field lists these deletions.
type deletion struct {
	*kmsg.DeleteGroupsResponse
	work []Work
}

// deleteGroups deletes empty groups and all their offsets.
func (m *Machine) deleteGroups(t coordinator.Token, req *kmsg.DeleteGroupsRequest) {
	r := deletion{DeleteGroupsResponse: kmsg.NewPtrDeleteGroupsResponse()}
	visit := func(i int) int {
		m.out.Divisible = true
		rg := kmsg.NewDeleteGroupsResponseGroup()
		rg.Group = req.Groups[i]
		if err := m.deleteGroup(m.storedID(rg.Group), &r.work); err != nil {
			rg.ErrorCode = err.Code
		}
		r.Groups = append(r.Groups, rg)
		return 0
	}
	m.inSteps(len(req.Groups), visit, func() { m.out.Reply(t, r) })
}

func (m *Machine) deleteGroup(id string, work *[]Work) *kerr.Error {
	g := m.offsetsOf(id)
	switch e := m.epochGroups[id]; {
	case g == nil:
		return kerr.GroupIDNotFound
	case !m.isEmpty(g):
		return kerr.NonEmptyGroup
	case e != nil && e.kind == Share:
		if w := m.deleteState(e, func(records.UUID) bool { return true }); !w.IsEmpty() {
			*work = append(*work, w)
			return kerr.CoordinatorNotAvailable
		}
	}
	for invited := range g.live.pendingIDs {
		m.removePendingID(g, invited)
	}
	for _, p := range m.places(g, nil) {
		m.out.Append(offsetTombstone(p.group, p.topic, p.partition))
	}
	m.eraseEmptyGroup(id)
	m.logger.Info("group deleted", "group", id)
	return nil
}

// isEmpty reports whether a group has no members of any protocol.
func (m *Machine) isEmpty(g *group) bool {
	e := m.epochGroups[g.id]
	return g.live.state == Empty && (e == nil || len(e.members) == 0)
}

// eraseEmptyGroup writes the tombstones for a group that has neither members nor offsets.
func (m *Machine) eraseEmptyGroup(id string) {
	if e := m.epochGroups[id]; e != nil {
		m.eraseGroup(e)
	}
	if m.groups[id] != nil {
		m.out.Append(groupTombstone(id))
	}
}

// places returns the sorted partitions for which the group has offsets, including offsets in open
// transactions. If wanted is not nil, it filters the topics.
func (m *Machine) places(g *group, wanted func(topic string) bool) []place {
	var found []place
	for topic, partitions := range m.offsets[g.id] {
		if wanted != nil && !wanted(topic) {
			continue
		}
		for p, s := range partitions {
			if s.latest != nil {
				found = append(found, place{g.id, topic, p})
			}
		}
	}
	for p := range m.inTransactions[g.id] {
		if wanted == nil || wanted(p.topic) {
			found = append(found, p)
		}
	}
	slices.SortFunc(found, place.compare)
	return slices.Compact(found)
}

// deleteOffsets deletes offsets of topics that no member reads.
func (m *Machine) deleteOffsets(t coordinator.Token, req *kmsg.OffsetDeleteRequest) {
	r := kmsg.NewPtrOffsetDeleteResponse()
	g := m.offsetsOf(req.Group)
	if e := m.epochGroups[req.Group]; g == nil || e != nil && e.kind == Share {
		r.ErrorCode = kerr.GroupIDNotFound.Code
	} else if g.live.state != Empty && !g.live.usesConsumerProtocol() {
		r.ErrorCode = kerr.NonEmptyGroup.Code
	} else if m.movingTopics(req.Group) != nil {
		r.ErrorCode = kerr.CoordinatorLoadInProgress.Code
	}
	if r.ErrorCode != 0 {
		m.out.ReplyNow(t, r)
		return
	}
	m.out.Divisible = true
	reads := m.reads(g)
	deleted := map[place]bool{} // write one tombstone, however often the request repeats a partition
	for i := range req.Topics {
		topic := &req.Topics[i]
		rt := kmsg.NewOffsetDeleteResponseTopic()
		rt.Topic = topic.Topic
		read := reads(topic.Topic)
		for j := range topic.Partitions {
			rp := kmsg.NewOffsetDeleteResponseTopicPartition()
			rp.Partition = topic.Partitions[j].Partition
			s := m.offsets[g.id].get(topic.Topic, rp.Partition)
			p := place{g.id, topic.Topic, rp.Partition}
			switch {
			case read:
				rp.ErrorCode = kerr.GroupSubscribedToTopic.Code
			case deleted[p]:
			case s != nil && s.latest != nil || m.inOpenTxn(place{g.id, topic.Topic, rp.Partition}):
				deleted[p] = true
				m.out.Append(offsetTombstone(g.id, topic.Topic, rp.Partition))
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	m.out.Reply(t, r)
}
