package admin

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/sharestate"
)

// groupQuestions returns the authorization test cases for the APIs of consumer, share and streams
// groups.
func groupQuestions(s *script) []question {
	const g = "pm-new"
	id, t := s.idOf("pm-t"), []string{"pm-t"}
	grants := func(onGroup, onTopic string) []string {
		return []string{"GROUP * DESCRIBE_CONFIGS", "GROUP * " + onGroup, "GROUP * " + onGroup + ", TOPIC pm-t " + onTopic}
	}
	topology := &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: t}},
	}
	describe := func(int16) kmsg.Request {
		s.Ask(1, &kmsg.ConsumerGroupHeartbeatRequest{
			Group: "pm-c", MemberID: "m", SubscribedTopicNames: t, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		})
		return &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"pm-c"}, IncludeAuthorizedOperations: true}
	}
	all := []question{
		{[2]int16{0, 1}, always(&kmsg.ConsumerGroupHeartbeatRequest{Group: g, MemberID: "m", MemberEpoch: 5, SubscribedTopicNames: t}),
			grants("READ", "DESCRIBE")},
		{[2]int16{1, 1}, always(&kmsg.ShareGroupHeartbeatRequest{GroupID: g, MemberID: "m", MemberEpoch: 5, SubscribedTopicNames: t}),
			grants("READ", "DESCRIBE")},
		{[2]int16{0, 1}, always(&kmsg.StreamsGroupHeartbeatRequest{Group: g, MemberID: "m", MemberEpoch: 5, Topology: topology}),
			grants("READ", "DESCRIBE")},
		{[2]int16{0, 0}, always(&kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: "pm-g", MemberID: "m"}), onGroup("READ")},
		{[2]int16{0, 1}, describe, grants("DESCRIBE", "DESCRIBE")},
		{[2]int16{1, 1}, always(&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{g}}), grants("DESCRIBE", "DESCRIBE")},
		{[2]int16{0, 1}, always(&kmsg.StreamsGroupDescribeRequest{Groups: []string{g}}), grants("DESCRIBE", "DESCRIBE")},
		{[2]int16{1, 2}, always(&kmsg.ShareFetchRequest{GroupID: p(g), MemberID: p("m"), MaxBytes: 1, MaxRecords: 1, BatchSize: 1,
			Topics: []kmsg.ShareFetchRequestTopic{{TopicID: id, Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: 7}}}}}),
			grants("READ", "READ")},
		{[2]int16{1, 2}, always(&kmsg.ShareAcknowledgeRequest{GroupID: p(g), MemberID: p("other"), ShareSessionEpoch: 1}),
			grants("READ", "READ")},
		{[2]int16{0, 1}, always(&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{
			GroupID: g, Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: "pm-none", Partitions: []int32{0}}},
		}}}), []string{"GROUP * DESCRIBE", "GROUP * DESCRIBE, TOPIC * DESCRIBE"}},
		{[2]int16{0, 0}, always(&kmsg.AlterShareGroupOffsetsRequest{GroupID: g, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
			Topic: "pm-none", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}},
		}}}), []string{"GROUP * READ", "GROUP * READ, TOPIC * DESCRIBE", "GROUP * READ, TOPIC * READ"}},
		{[2]int16{0, 0}, always(&kmsg.DeleteShareGroupOffsetsRequest{GroupID: g,
			Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: "pm-t"}}}), grants("DELETE", "READ")},
	}
	for op := sharestate.Initialize; op <= sharestate.Summarize; op++ {
		e := sharestate.Event{Op: op, Key: sharestate.Key{Group: g, TopicID: id}}
		all = append(all, question{[2]int16{0, 0}, always(e.Request()), onCluster("CLUSTER_ACTION")})
	}
	return all
}
