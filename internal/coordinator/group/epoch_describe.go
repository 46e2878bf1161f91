package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
)

// withTopicNames groups tasks by topic, and adds the topic names. It omits deleted topics.
func (m *Machine) withTopicNames(ts assign.Tasks) (out []kmsg.AssignmentTopicPartition) {
	for set, partitions := range ts.Sets(assign.Active) {
		if t := m.cluster.Topics.TopicByID(topicID(set)); t != nil {
			out = append(out, kmsg.AssignmentTopicPartition{TopicID: t.ID, Topic: t.Name, Partitions: partitions})
		}
	}
	return out
}

func (m *Machine) describeConsumer(id string) kmsg.ConsumerGroupDescribeResponseGroup {
	r := kmsg.NewConsumerGroupDescribeResponseGroup()
	r.Group = id
	g, f := m.find(m.storedID(id), Consumer)
	r.ErrorCode, r.ErrorMessage = f.fields()
	if f != nil {
		return r
	}
	r.State, r.Epoch, r.AssignmentEpoch, r.AssignorName = m.state(g), g.epoch, g.targetEpoch, m.assignor(g)
	for _, mb := range g.sorted() {
		rm := kmsg.ConsumerGroupDescribeResponseGroupMember{
			MemberID: mb.id, InstanceID: mb.instance, RackID: mb.rack,
			MemberEpoch: mb.epoch, ClientID: mb.clientID, ClientHost: mb.clientHost,
			SubscribedTopics: slices.Clone(mb.topics), SubscribedTopicRegex: new(mb.regex),
			Assignment:       kmsg.Assignment{TopicPartitions: m.withTopicNames(slices.Concat(mb.assigned, mb.revoking).Sorted())},
			TargetAssignment: kmsg.Assignment{TopicPartitions: m.withTopicNames(g.target[mb.id])},
		}
		if mb.classic == nil {
			rm.MemberType = 1
		}
		r.Members = append(r.Members, rm)
	}
	return r
}

func (m *Machine) describeShare(id string) kmsg.ShareGroupDescribeResponseGroup {
	r := kmsg.NewShareGroupDescribeResponseGroup()
	r.GroupID = id
	g, f := m.find(m.storedID(id), Share)
	r.ErrorCode, r.ErrorMessage = f.fields()
	if f != nil {
		return r
	}
	r.GroupState, r.GroupEpoch, r.AssignmentEpoch, r.Assignor = m.state(g), g.epoch, g.targetEpoch, m.assignor(g)
	for _, mb := range g.sorted() {
		rm := kmsg.ShareGroupDescribeResponseGroupMember{
			MemberID: mb.id, RackID: mb.rack, MemberEpoch: mb.epoch, ClientID: mb.clientID,
			ClientHost: mb.clientHost, SubscribedTopicNames: slices.Clone(mb.topics),
		}
		for _, t := range m.withTopicNames(mb.assigned) {
			rm.Assignment.TopicPartitions = append(rm.Assignment.TopicPartitions,
				kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition(t))
		}
		r.Members = append(r.Members, rm)
	}
	return r
}
