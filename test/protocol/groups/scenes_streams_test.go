package groups

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

type (
	streamsBeat = kmsg.StreamsGroupHeartbeatRequest
	subtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology
	copartition = kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup
)

func (s *script) enterStreams(member string, subs ...subtopology) *streamsBeat {
	return &streamsBeat{
		Group: s.group, MemberID: member, RebalanceTimeoutMillis: 60_000, ProcessID: new("process-" + member), EndpointInformationEpoch: -1,
		Topology:    &kmsg.StreamsGroupHeartbeatRequestTopology{Epoch: 1, Subtopologies: subs},
		ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
	}
}

func (s *script) streamsBeat(member string, epoch int32) *streamsBeat {
	return &streamsBeat{Group: s.group, MemberID: member, MemberEpoch: epoch, RebalanceTimeoutMillis: -1, EndpointInformationEpoch: -1}
}

func (s *script) stream(what string, version int16, req *streamsBeat) int32 {
	r := quietly[*kmsg.StreamsGroupHeartbeatResponse](s, version, req)
	// Leave this epoch out of the comparison with Kafka, because only gregor raises it when a
	// member leaves. Clients just echo it.
	r.EndpointInformationEpoch = 0
	s.reply(what, r)
	return r.MemberEpoch
}

func (s *script) describeStreams(version int16) {
	r := quietly[*kmsg.StreamsGroupDescribeResponse](s, version,
		&kmsg.StreamsGroupDescribeRequest{Groups: []string{s.group}, IncludeTopologyDescription: true})
	sortBy(r.Groups[0].Members, func(m kmsg.StreamsGroupDescribeResponseGroupMember) string { return m.MemberID })
	s.reply("describe", r)
}

func streamsBadRequests(s *script) {
	plain := subtopology{SubtopologyID: "0", SourceTopics: []string{s.topic}}
	bad := func(what string, change func(*streamsBeat)) {
		s.stream(what, 1, with(s.enterStreams("a", plain), change))
	}
	badTopology := func(what string, change func(*subtopology)) {
		s.stream(what, 1, s.enterStreams("a", *with(new(plain), change)))
	}
	bad("no member", func(r *streamsBeat) { r.MemberID = "" })
	bad("no timeout", func(r *streamsBeat) { r.RebalanceTimeoutMillis = -1 })
	bad("no topology", func(r *streamsBeat) { r.Topology = nil })
	bad("no standby tasks", func(r *streamsBeat) { r.StandbyTasks = nil })
	bad("late topology", func(r *streamsBeat) { r.MemberEpoch = 2 })
	bad("some tasks", func(r *streamsBeat) { r.MemberEpoch, r.Topology, r.WarmupTasks = 2, nil, nil })
	for _, epoch := range []int32{-3, -2, -1, 5} {
		s.stream(fmt.Sprint("epoch ", epoch), 1, s.streamsBeat("a", epoch))
	}
	badTopology("internal", func(t *subtopology) { t.SourceTopics = []string{"__consumer_offsets"} })
	badTopology("invalid name", func(t *subtopology) { t.SourceTopics = []string{"a b"} })
	badTopology("regex", func(t *subtopology) { t.SourceTopicRegex = []string{".*"} })
	badTopology("sized changelog", func(t *subtopology) { t.StateChangelogTopics = []kmsg.TopicInfo{{Topic: "c", NumPartitions: 2}} })
	badTopology("nobody writes", func(t *subtopology) { t.RepartitionSourceTopics = []kmsg.TopicInfo{{Topic: "r"}} })
	s.describeStreams(1)
	a := s.stream("join", 0, s.enterStreams("a", plain))
	s.stream("epoch ahead", 1, s.streamsBeat("a", a+1))
	for _, task := range []kmsg.TaskIDs{{SubtopologyID: "9", Partitions: []int32{0}}, {SubtopologyID: "0", Partitions: []int32{9}}} {
		bad("no such task", func(r *streamsBeat) { r.MemberEpoch, r.Topology, r.ActiveTasks = a, nil, []kmsg.TaskIDs{task} })
	}
	badTopology("another topology", func(t *subtopology) { t.SubtopologyID = "1" })
	bad("newer topology", func(r *streamsBeat) { r.Topology.Epoch = 2 })
	bad("older topology", func(r *streamsBeat) { r.MemberID, r.Topology.Epoch = "b", 0 })
}

func streamsTopics(s *script) {
	four, base := s.topic, s.group
	s.ownTopic(2)
	for i, sub := range []subtopology{
		{SourceTopics: []string{"none-a", "none-b", "none-c", "none-d"}},
		{SourceTopics: []string{four, s.topic}, CopartitionGroups: []copartition{{SourceTopics: []int16{0, 1}}}},
		{SourceTopics: []string{four}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: s.topic}}},
	} {
		s.group, sub.SubtopologyID = fmt.Sprint(base, i), "0"
		s.stream("join", 1, s.enterStreams("a", sub))
		s.list(5, []string{"not_ready"}, nil)
		s.describeStreams(1)
	}
	s.group = base
	join := s.enterStreams("a",
		subtopology{SubtopologyID: "0", SourceTopics: []string{four}, RepartitionSinkTopics: []string{base + "-r"}},
		subtopology{
			SubtopologyID: "1", SourceTopics: []string{s.topic}, CopartitionGroups: []copartition{
				{SourceTopics: []int16{0}, RepartitionSourceTopics: []int16{0}},
			},
			RepartitionSourceTopics: []kmsg.TopicInfo{
				{Topic: base + "-r", Configs: []kmsg.TopicInfoConfig{{Key: "retention.ms", Value: "-1"}}},
			},
		})
	s.stream("join", 1, join)
	s.until("the internal topic", func() bool { return len(quietly[*kmsg.StreamsGroupHeartbeatResponse](s, 1, join).ActiveTasks) > 0 })
	s.describeStreams(1)
}

func streamsMembers(s *script) {
	s.configure("streams.num.standby.replicas=1", "streams.rack.aware.assignment.tags=zone")
	s.otherTopic(s.group + "-c")
	s.ownTopic(1)
	enter := func(member string) *streamsBeat {
		r := s.enterStreams(member, subtopology{
			SubtopologyID: "0", SourceTopics: []string{s.topic}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: s.group + "-c"}},
		})
		if member == "a" {
			r.UserEndpoint, r.ClientTags = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: "h", Port: 80},
				[]kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "zone", Value: "z"}}
		} else {
			r.InstanceID = new("i")
		}
		return r
	}
	a := s.stream("a joins", 1, enter("a"))
	describe := func(what, member string, epoch int32, nodeType int8) {
		s.do("a", what, 0, &kmsg.StreamsGroupTopologyDescriptionUpdateRequest{
			Group: s.group, MemberID: member, TopologyEpoch: epoch, TopologyDescription: kmsg.TopologyDescription{
				Subtopologies: []kmsg.TopologyDescriptionSubtopology{
					{SubtopologyID: "0", Nodes: []kmsg.TopologyDescriptionNode{
						{Name: "n", NodeType: nodeType, SourceTopics: []string{s.topic}},
					}},
				},
			},
		})
	}
	describe("description of nobody", "x", 1, 1)
	describe("description of another epoch", "a", 2, 1)
	describe("bad description", "a", 1, 9)
	describe("description", "a", 1, 1)
	b := s.stream("b joins", 1, enter("b"))
	s.stream("a follows", 0, s.streamsBeat("a", a))
	s.commitAs("old epoch", 9, "a", a, 0)
	s.commitAs("standby", 9, "b", a, 0)
	s.stream("b reports", 1, with(s.streamsBeat("b", b), func(r *streamsBeat) {
		r.TaskOffsets, r.TaskEndOffsets =
			[]kmsg.TaskOffset{{SubtopologyID: "0", Offset: 5}}, []kmsg.TaskOffset{{SubtopologyID: "0", Offset: 9}}
	}))
	s.describeStreams(1)
	s.stream("a fails", 1, with(s.streamsBeat("a", -1), func(r *streamsBeat) { r.ShutdownApplication = true }))
	s.stream("b takes over", 1, s.streamsBeat("b", b))
	s.stream("c is too early", 1, enter("c"))
	s.stream("b restarts", 1, with(s.streamsBeat("b", -2), func(r *streamsBeat) { r.InstanceID = new("i") }))
	s.stream("as c", 1, with(enter("c"), func(r *streamsBeat) { r.ProcessID = new("process-b") }))
	s.stream("c leaves", 1, s.streamsBeat("c", -1))
	s.describeStreams(1)
	s.do("a", "delete", 3, s.deleteGroups(s.group))
}
