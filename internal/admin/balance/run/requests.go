package run

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"gregor/internal/admin/balance/plan"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// partition names a partition.
type partition struct {
	topic  string
	number int32
}

func (p partition) String() string { return fmt.Sprintf("%s-%d", p.topic, p.number) }

func comparePartitions(a, b partition) int {
	return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.number, b.number))
}

// byTopic calls each for the topics of some partitions, in the order of their names.
func byTopic(partitions []partition, each func(topic string, numbers []int32)) {
	numbers := map[string][]int32{}
	for _, p := range partitions {
		numbers[p.topic] = append(numbers[p.topic], p.number)
	}
	for _, topic := range sortedKeys(numbers) {
		each(topic, numbers[topic])
	}
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// describeCluster returns the registered brokers. Before version 2 of the response it lacks those that are down.
func (c Client) describeCluster(ctx context.Context, broker int32) (*kmsg.DescribeClusterResponse, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	req.IncludeClusterAuthorizedOperations = true
	resp, err := send[*kmsg.DescribeClusterResponse](ctx, c, broker, req)
	if err != nil {
		return nil, err
	}
	return resp, answer(resp.ErrorCode, resp.ErrorMessage, Denied{Operation: toDescribe})
}

// allTopics asks for the brokers that are up, and for all topics that the user may see.
func (c Client) allTopics(ctx context.Context) (*kmsg.MetadataResponse, error) {
	return c.metadata(ctx, nil)
}

// someTopics asks for the brokers that are up, and for the topics of these names that exist.
func (c Client) someTopics(ctx context.Context, names []string) (*kmsg.MetadataResponse, error) {
	topics := make([]kmsg.MetadataRequestTopic, len(names))
	for i := range names {
		topics[i].Topic = &names[i]
	}
	return c.metadata(ctx, topics)
}

func (c Client) metadata(ctx context.Context, topics []kmsg.MetadataRequestTopic) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = topics
	req.AllowAutoTopicCreation = false
	resp, err := send[*kmsg.MetadataResponse](ctx, c, AnyBroker, req)
	if err != nil {
		return nil, err
	}
	resp.Topics = slices.DeleteFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return t.Topic == nil || t.ErrorCode == kerr.UnknownTopicOrPartition.Code || t.ErrorCode == kerr.InvalidTopicException.Code
	})
	for _, t := range resp.Topics {
		err := answer(t.ErrorCode, nil, Denied{Operation: toDescribe, Topic: *t.Topic})
		if err != nil {
			return nil, err
		}
	}
	return resp, nil
}

// reassignment is a running reassignment: the replicas before it and after it.
type reassignment struct{ from, to []int32 }

// reassignments returns all running reassignments. The answer is the controller's, so it is never stale.
func (c Client) reassignments(ctx context.Context) (map[partition]reassignment, error) {
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.TimeoutMillis = controllerTimeoutMs
	resp, err := send[*kmsg.ListPartitionReassignmentsResponse](ctx, c, AnyBroker, req)
	if err != nil {
		return nil, err
	}
	running := map[partition]reassignment{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			running[partition{t.Topic, p.Partition}] = reassignment{
				from: without(p.Replicas, p.AddingReplicas),
				to:   without(p.Replicas, p.RemovingReplicas),
			}
		}
	}
	return running, answer(resp.ErrorCode, resp.ErrorMessage, Denied{Operation: toDescribe})
}

// disks is what a broker says about its log directories.
type disks struct {
	dirs    []plan.Dir // by path
	logs    map[partition]storedLog
	futures map[partition]storedLog // copies on their way to another directory
}

// storedLog is the log of a replica.
type storedLog struct {
	dir   int16 // an index of dirs
	bytes int64
}

// disks asks a broker for its log directories with the logs of some partitions, or of all if only is nil.
func (c Client) disks(ctx context.Context, broker int32, only []partition) (*disks, error) {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	byTopic(only, func(topic string, numbers []int32) {
		req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: numbers})
	})
	resp, err := send[*kmsg.DescribeLogDirsResponse](ctx, c, broker, req)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(resp.Dirs, func(a, b kmsg.DescribeLogDirsResponseDir) int { return cmp.Compare(a.Dir, b.Dir) })
	d := &disks{logs: map[partition]storedLog{}, futures: map[partition]storedLog{}}
	for i, dir := range resp.Dirs {
		d.dirs = append(d.dirs, plan.Dir{
			Path:     dir.Dir,
			Total:    max(dir.TotalBytes, plan.Unknown),
			Free:     max(dir.UsableBytes, plan.Unknown),
			Cordoned: dir.IsCordoned,
			Offline:  dir.ErrorCode != 0,
		})
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				logs := d.logs
				if p.IsFuture {
					logs = d.futures
				}
				logs[partition{t.Topic, p.Partition}] = storedLog{dir: int16(i), bytes: max(p.Size, 0)}
			}
		}
	}
	return d, answer(resp.ErrorCode, nil, Denied{Operation: toDescribe})
}

// change asks for the replicas of a partition. nil takes its reassignment back.
type change struct {
	partition
	replicas []int32
}

// reassign starts or takes back reassignments, and returns the errors of single partitions. Unless anyFactor is set, a controller of
// Kafka 4.1 or later refuses to change the number of replicas.
func (c Client) reassign(ctx context.Context, changes []change, anyFactor bool) (map[partition]error, error) {
	refused := map[partition]error{}
	for batch := range slices.Chunk(changes, batchSize) {
		req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		req.TimeoutMillis = controllerTimeoutMs
		req.AllowReplicationFactorChange = anyFactor
		partitions := map[string][]kmsg.AlterPartitionAssignmentsRequestTopicPartition{}
		for _, one := range batch {
			wanted := kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: one.number, Replicas: one.replicas}
			partitions[one.topic] = append(partitions[one.topic], wanted)
		}
		for _, topic := range sortedKeys(partitions) {
			req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: topic, Partitions: partitions[topic]})
		}
		resp, err := send[*kmsg.AlterPartitionAssignmentsResponse](ctx, c, AnyBroker, req)
		if err != nil {
			return nil, err
		}
		err = answer(resp.ErrorCode, resp.ErrorMessage, Denied{Operation: toAlter})
		if err != nil {
			return nil, err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				refused[partition{t.Topic, p.Partition}] = answer(p.ErrorCode, p.ErrorMessage, Denied{Operation: toAlter})
			}
		}
	}
	return refused, nil
}

// chooseDir moves a replica to a directory of its broker. If the broker has no such replica yet, it will create it there.
func (c Client) chooseDir(ctx context.Context, p partition, place plan.Place) error {
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	topic := kmsg.AlterReplicaLogDirsRequestDirTopic{Topic: p.topic, Partitions: []int32{p.number}}
	req.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{Dir: place.Dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{topic}}}
	resp, err := send[*kmsg.AlterReplicaLogDirsResponse](ctx, c, place.Broker, req)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, result := range t.Partitions {
			if result.ErrorCode != 0 && result.ErrorCode != kerr.ReplicaNotAvailable.Code {
				return answer(result.ErrorCode, nil, Denied{Operation: toAlter})
			}
		}
	}
	return nil
}

// elect gives partitions their preferred leaders, and returns how many have got a new one. The controller leaves a partition as it is
// if that replica is not in sync.
func (c Client) elect(ctx context.Context, partitions []partition) (int, error) {
	elected := 0
	for batch := range slices.Chunk(partitions, batchSize) {
		req := kmsg.NewPtrElectLeadersRequest()
		req.TimeoutMillis = controllerTimeoutMs
		byTopic(batch, func(topic string, numbers []int32) {
			req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: topic, Partitions: numbers})
		})
		resp, err := send[*kmsg.ElectLeadersResponse](ctx, c, AnyBroker, req)
		if err != nil {
			return elected, err
		}
		err = answer(resp.ErrorCode, nil, Denied{Operation: toAlter})
		if err != nil {
			return elected, err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					elected++
				}
			}
		}
	}
	return elected, nil
}

// without returns the brokers of a that b lacks.
func without(a, b []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(a), func(id int32) bool { return slices.Contains(b, id) })
}

func containsAll(all, some []int32) bool { return len(without(some, all)) == 0 }

func sameBrokers(a, b []int32) bool { return len(a) == len(b) && containsAll(a, b) }

func overlap(a, b []int32) bool {
	return slices.ContainsFunc(a, func(id int32) bool { return slices.Contains(b, id) })
}
