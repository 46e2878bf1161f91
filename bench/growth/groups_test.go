package growth

import (
	requests "gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// crowd is the name of the consumer group to which the benchmark adds many members.
const crowd = "crowd"

func groupRequests() map[string]request {
	return map[string]request{
		"FindCoordinator":                            always(&kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{crowd}}),
		"ListGroups":                                 always(&kmsg.ListGroupsRequest{}),
		"ListGroups, rebalancing":                    always(&kmsg.ListGroupsRequest{StatesFilter: []string{"PreparingRebalance"}}),
		"OffsetCommit, OffsetFetch":                  commitAndFetch,
		"OffsetCommit, OffsetDelete, DeleteGroups":   commitAndDelete,
		"ConsumerGroupHeartbeat in a large group":    consumerHeartbeat,
		"ShareGroupState: all five":                  shareState,
		"ShareGroupOffsets: alter, describe, delete": shareOffsets,
		"a classic member's life":                    classicMember,
		"a consumer's life":                          consumerMember,
		"a share consumer's life":                    shareMember,
		"a streams member's life":                    streamsMember,
		"a shared record in a wide session":          sharedRecord,
	}
}

func (b *broker) commit(group string) kmsg.Request {
	return &kmsg.OffsetCommitRequest{Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{TopicID: b.id(wide), Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1}}},
	}}
}

func commitAndFetch(b *broker) func() {
	group := b.newName()
	return b.repeat(b.commit(group), &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1}}})
}

func commitAndDelete(b *broker) func() {
	group := b.newName()
	topics := []kmsg.OffsetDeleteRequestTopic{{Topic: wide, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}}
	return b.repeat(b.commit(group), &kmsg.OffsetDeleteRequest{Group: group, Topics: topics},
		&kmsg.DeleteGroupsRequest{Groups: []string{group}})
}

func classicMember(b *broker) func() {
	group := b.newName()
	join := &kmsg.JoinGroupRequest{
		Group: group, InstanceID: &group, SessionTimeoutMillis: timeoutMs, RebalanceTimeoutMillis: timeoutMs, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{
			{Name: "range", Metadata: (&kmsg.ConsumerMemberMetadata{Topics: []string{wide}}).AppendTo(nil)},
		},
	}
	return func() {
		joined := b.ask(join).(*kmsg.JoinGroupResponse)
		member := joined.MemberID
		b.ask(&kmsg.SyncGroupRequest{
			Group: group, Generation: joined.Generation, MemberID: member, ProtocolType: joined.ProtocolType, Protocol: joined.Protocol,
		})
		b.ask(&kmsg.HeartbeatRequest{Group: group, Generation: joined.Generation, MemberID: member})
		b.ask(&kmsg.DescribeGroupsRequest{Groups: []string{group}})
		b.ask(&kmsg.LeaveGroupRequest{Group: group, Members: []kmsg.LeaveGroupRequestMember{{MemberID: member}}})
	}
}

func joinConsumer(group, member string) kmsg.Request {
	return &kmsg.ConsumerGroupHeartbeatRequest{
		Group: group, MemberID: member, RebalanceTimeoutMillis: timeoutMs, SubscribedTopicNames: []string{small},
		Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
}

func consumerHeartbeat(b *broker) func() {
	req := &kmsg.ConsumerGroupHeartbeatRequest{Group: crowd, MemberID: b.newName(), RebalanceTimeoutMillis: -1}
	req.MemberEpoch = b.ask(joinConsumer(crowd, req.MemberID)).(*kmsg.ConsumerGroupHeartbeatResponse).MemberEpoch
	return func() { req.MemberEpoch = b.ask(req).(*kmsg.ConsumerGroupHeartbeatResponse).MemberEpoch }
}

func consumerMember(b *broker) func() {
	group := b.newName()
	return b.repeat(
		joinConsumer(group, "member"),
		&kmsg.ConsumerGroupDescribeRequest{Groups: []string{group}},
		&kmsg.ConsumerGroupHeartbeatRequest{Group: group, MemberID: "member", MemberEpoch: -1},
	)
}

func shareMember(b *broker) func() {
	group := b.newName()
	return b.repeat(
		&kmsg.ShareGroupHeartbeatRequest{GroupID: group, MemberID: "member", SubscribedTopicNames: []string{small}},
		&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{group}},
		&kmsg.ShareGroupHeartbeatRequest{GroupID: group, MemberID: "member", MemberEpoch: -1},
	)
}

func streamsMember(b *broker) func() {
	group := b.newName()
	none := []kmsg.TaskIDs{}
	topology := &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{small}}},
	}
	return b.repeat(
		&kmsg.StreamsGroupHeartbeatRequest{
			Group: group, MemberID: "member", ProcessID: &group, RebalanceTimeoutMillis: timeoutMs, Topology: topology,
			ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
		},
		&kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: group, MemberID: "member"},
		&kmsg.StreamsGroupDescribeRequest{Groups: []string{group}},
		&kmsg.StreamsGroupHeartbeatRequest{Group: group, MemberID: "member", MemberEpoch: -1},
	)
}

func shareOffsets(b *broker) func() {
	group := b.newName()
	return b.repeat(
		&kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
			{Topic: small, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}},
		}},
		&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}},
		&kmsg.DeleteShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: small}}},
	)
}

func shareState(b *broker) func() {
	group := b.newName()
	id := b.id(wide)
	return b.repeat(
		&kmsg.InitializeShareGroupStateRequest{GroupID: group, Topics: []kmsg.InitializeShareGroupStateRequestTopic{
			{TopicID: id, Partitions: []kmsg.InitializeShareGroupStateRequestTopicPartition{{}}},
		}},
		&kmsg.ReadShareGroupStateRequest{GroupID: group, Topics: []kmsg.ReadShareGroupStateRequestTopic{
			{TopicID: id, Partitions: []kmsg.ReadShareGroupStateRequestTopicPartition{{}}},
		}},
		&kmsg.WriteShareGroupStateRequest{GroupID: group, Topics: []kmsg.WriteShareGroupStateRequestTopic{
			{TopicID: id, Partitions: []kmsg.WriteShareGroupStateRequestTopicPartition{{StartOffset: 1}}},
		}},
		&kmsg.ReadShareGroupStateSummaryRequest{GroupID: group, Topics: []kmsg.ReadShareGroupStateSummaryRequestTopic{
			{TopicID: id, Partitions: []kmsg.ReadShareGroupStateSummaryRequestTopicPartition{{}}},
		}},
		&kmsg.DeleteShareGroupStateRequest{GroupID: group, Topics: []kmsg.DeleteShareGroupStateRequestTopic{
			{TopicID: id, Partitions: []kmsg.DeleteShareGroupStateRequestTopicPartition{{}}},
		}},
	)
}

// openShareSession opens a share session for a new group on the benchmark topic that has many
// partitions. It returns the session's next ShareFetch request.
func (b *broker) openShareSession() *kmsg.ShareFetchRequest {
	group := b.newName()
	state := kmsg.InitializeShareGroupStateRequestTopic{TopicID: b.id(wide)}
	all := kmsg.ShareFetchRequestTopic{TopicID: b.id(wide)}
	for i := range b.partitions(wide) {
		state.Partitions = append(state.Partitions, kmsg.InitializeShareGroupStateRequestTopicPartition{Partition: i})
		all.Partitions = append(all.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: i})
	}
	state.Partitions[0].StartOffset = b.offsetAt(wide, requests.Latest)
	b.ask(&kmsg.InitializeShareGroupStateRequest{GroupID: group, Topics: []kmsg.InitializeShareGroupStateRequestTopic{state}})

	req := &kmsg.ShareFetchRequest{
		GroupID: &group, MemberID: &group, MaxBytes: 1 << 20, MaxRecords: 500, Topics: []kmsg.ShareFetchRequestTopic{all},
	}
	b.ask(req)
	req.Topics = nil
	req.MaxWaitMillis = timeoutMs
	req.ShareSessionEpoch++
	return req
}

func sharedRecord(b *broker) func() {
	const accept = 1
	produce := b.produceValue(wide, "value")
	fetch := b.openShareSession()
	return func() {
		b.ask(produce)
		got := b.ask(fetch).(*kmsg.ShareFetchResponse).Topics[0].Partitions[0].AcquiredRecords[0]
		p := kmsg.ShareAcknowledgeRequestTopicPartition{
			AcknowledgementBatches: []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
				{FirstOffset: got.FirstOffset, LastOffset: got.LastOffset, AcknowledgeTypes: []int8{accept}},
			},
		}
		b.ask(&kmsg.ShareAcknowledgeRequest{
			GroupID: fetch.GroupID, MemberID: fetch.MemberID, ShareSessionEpoch: fetch.ShareSessionEpoch + 1,
			Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: b.id(wide), Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{p}}},
		})
		fetch.ShareSessionEpoch += 2
	}
}
