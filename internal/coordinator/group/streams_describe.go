package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/group/topology"
	"gregor/internal/coordinator/records"
)

func streamsAssignment(ts assign.Tasks) kmsg.StreamsAssignment {
	in := func(role assign.Role) []kmsg.TaskIDs {
		list := []kmsg.TaskIDs{}
		for set, partitions := range ts.Sets(role) {
			list = append(list, kmsg.TaskIDs{SubtopologyID: set, Partitions: partitions})
		}
		return list
	}
	return kmsg.StreamsAssignment{ActiveTasks: in(assign.Active), StandbyTasks: in(assign.Standby), WarmupTasks: in(assign.Warmup)}
}

func (m *Machine) describeStreams(id string, withDescription bool) kmsg.StreamsGroupDescribeResponseGroup {
	r := kmsg.NewStreamsGroupDescribeResponseGroup()
	r.Group = id
	g, f := m.find(m.storedID(id), Streams)
	r.ErrorCode, r.ErrorMessage = f.fields()
	if f != nil {
		return r
	}
	r.State, r.Epoch, r.AssignmentEpoch, r.AssignorName = m.state(g), g.epoch, g.targetEpoch, new(m.assignor(g))
	r.Members = convert(g.sorted(), g.describeThread)
	if g.topology != nil {
		r.Topology = describeTopology(g.topology, m.planOf(g))
	}
	if withDescription {
		r.TopologyDescriptionStatus = descriptionNotStored
		if d := g.soft.description; d != nil {
			r.TopologyDescriptionStatus, r.TopologyDescription =
				descriptionAvailable, (*kmsg.StreamsGroupDescribeResponseGroupTopologyDescription)(d)
		}
	}
	return r
}

func (g *epochGroup) describeThread(mb *epochMember) kmsg.StreamsGroupDescribeResponseGroupMember {
	r := kmsg.StreamsGroupDescribeResponseGroupMember{
		MemberID: mb.id, MemberEpoch: mb.epoch, InstanceID: mb.instance, RackID: mb.rack, ClientID: mb.clientID, ClientHost: mb.clientHost,
		TopologyEpoch: mb.topologyEpoch, ProcessID: mb.process,
		Assignment: streamsAssignment(mb.assigned), TargetAssignment: streamsAssignment(g.target[mb.id]),
	}
	if mb.endpoint != nil {
		r.UserEndpoint = &kmsg.StreamsGroupDescribeResponseGroupMemberUserEndpoint{Host: mb.endpoint.Host, Port: mb.endpoint.Port}
	}
	for _, t := range mb.tags {
		r.ClientTags = append(r.ClientTags, kmsg.StreamsGroupDescribeResponseGroupMemberClientTag{Key: t.Key, Value: t.Value})
	}
	if mb.progress != nil {
		r.TaskOffsets, r.TaskEndOffsets = taskOffsets(mb.progress.offsets), taskOffsets(mb.progress.ends)
	}
	return r
}

func taskOffsets(offsets map[assign.Task]int64) []kmsg.TaskOffset {
	return convert(assign.Tasks(slices.Collect(maps.Keys(offsets))).Sorted(), func(t assign.Task) kmsg.TaskOffset {
		return kmsg.TaskOffset{SubtopologyID: t.Set, Partition: t.Partition, Offset: offsets[t]}
	})
}

func describeTopology(t *records.StreamsTopology, plan *topology.Plan) *kmsg.StreamsGroupDescribeResponseGroupTopology {
	info := func(t records.InternalTopic) kmsg.TopicInfo {
		if isReady(plan) {
			t.Partitions = plan.Partitions[t.Name]
		}
		configs := convert(t.Configs, func(c records.KeyValue) kmsg.TopicInfoConfig {
			return kmsg.TopicInfoConfig{Key: c.Key, Value: c.Value}
		})
		return kmsg.TopicInfo{Topic: t.Name, NumPartitions: t.Partitions, ReplicationFactor: t.ReplicationFactor, Configs: configs}
	}
	r := &kmsg.StreamsGroupDescribeResponseGroupTopology{Epoch: t.Epoch}
	r.Subtopologies = convert(t.Subtopologies, func(s records.Subtopology) kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology {
		return kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{
			SubtopologyID: s.ID, SourceTopics: slices.Sorted(slices.Values(s.Sources)),
			RepartitionSinkTopics: slices.Sorted(slices.Values(s.RepartitionSinks)),
			StateChangelogTopics:  convert(s.Changelogs, info), RepartitionSourceTopics: convert(s.RepartitionSources, info),
		}
	})
	return r
}
