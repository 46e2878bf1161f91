package request

import (
	"context"

	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// NewDescribeLogDirs builds a request for a broker's log directories, with the logs of the given
// partitions. Set Topics to nil to request all logs.
func NewDescribeLogDirs(partitions ...ident.TopicPartition) *kmsg.DescribeLogDirsRequest {
	req := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{}}
	ident.ByTopic(partitions, func(topic string, numbers []int32) {
		req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: numbers})
	})
	return req
}

// NewDescribeProducers builds a request for the active producers of the given partitions.
func NewDescribeProducers(partitions ...ident.TopicPartition) *kmsg.DescribeProducersRequest {
	req := kmsg.NewPtrDescribeProducersRequest()
	ident.ByTopic(partitions, func(topic string, numbers []int32) {
		req.Topics = append(req.Topics, kmsg.DescribeProducersRequestTopic{Topic: topic, Partitions: numbers})
	})
	return req
}

// These are the election types of ElectLeaders (KIP-460).
const (
	PreferredElection int8 = 0
	UncleanElection   int8 = 1
)

// NewElectLeaders builds a request for elections in the given partitions. Set Topics to nil to
// request elections in all partitions.
func NewElectLeaders(electionType int8, partitions []ident.TopicPartition, timeoutMs int32) *kmsg.ElectLeadersRequest {
	req := &kmsg.ElectLeadersRequest{ElectionType: electionType, TimeoutMillis: timeoutMs}
	req.Topics = []kmsg.ElectLeadersRequestTopic{}
	ident.ByTopic(partitions, func(topic string, numbers []int32) {
		req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: topic, Partitions: numbers})
	})
	return req
}

// NewReassign builds an AlterPartitionReassignments request that moves each partition to the given
// replicas. A nil list of replicas cancels the partition's reassignment.
func NewReassign(replicas map[ident.TopicPartition][]int32, timeoutMs int32) *kmsg.AlterPartitionAssignmentsRequest {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = timeoutMs
	ident.ByTopic(ident.SortedPartitions(replicas), func(topic string, numbers []int32) {
		t := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: topic}
		for _, n := range numbers {
			to := replicas[ident.TopicPartition{Topic: topic, Partition: n}]
			t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: n, Replicas: to})
		}
		req.Topics = append(req.Topics, t)
	})
	return req
}

// Reassign sends req, and returns each partition's error, or nil for a change that the controller
// accepted. err reports a failure of the whole request. The map is nil only if no response arrived.
func Reassign(ctx context.Context, to kmsg.Requestor, req *kmsg.AlterPartitionAssignmentsRequest,
	errorOf ErrorFunc,
) (results map[ident.TopicPartition]error, err error) {
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	results = map[ident.TopicPartition]error{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			results[ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = errorOf(p.ErrorCode, p.ErrorMessage)
		}
	}
	return results, errorOf(resp.ErrorCode, resp.ErrorMessage)
}

// Reassignments maps partitions to their running reassignments.
type Reassignments map[ident.TopicPartition]kmsg.ListPartitionReassignmentsResponseTopicPartition

// ListReassignments returns the running reassignments of the given partitions. A nil list selects
// all partitions, and an empty list selects none. Brokers forward the request to the active
// controller, so the result does not depend on how current the broker's metadata is.
func ListReassignments(ctx context.Context, to kmsg.Requestor, timeoutMs int32, errorOf ErrorFunc,
	partitions ...ident.TopicPartition,
) (Reassignments, error) {
	req := kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: timeoutMs}
	if partitions != nil {
		req.Topics = []kmsg.ListPartitionReassignmentsRequestTopic{}
	}
	ident.ByTopic(partitions, func(topic string, numbers []int32) {
		req.Topics = append(req.Topics, kmsg.ListPartitionReassignmentsRequestTopic{Topic: topic, Partitions: numbers})
	})
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	running := Reassignments{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			running[ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = p
		}
	}
	return running, errorOf(resp.ErrorCode, resp.ErrorMessage)
}
