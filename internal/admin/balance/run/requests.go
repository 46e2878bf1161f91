package run

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// describeCluster returns the registered brokers. Before version 2 the response omits fenced
// brokers.
func (c Client) describeCluster(ctx context.Context, broker int32) (*kmsg.DescribeClusterResponse, error) {
	o := request.ClusterOptions{Fenced: true, Operations: true}
	return request.DescribeCluster(ctx, c.to(broker), o, needing(toDescribe))
}

// allTopics asks for the brokers that are up, and for all topics that the user may see.
func (c Client) allTopics(ctx context.Context) (*kmsg.MetadataResponse, error) {
	return existingTopics(request.AllMetadata(ctx, c.to(AnyBroker)))
}

// someTopics sends a Metadata request for the named topics. The result lists the live brokers, and
// omits the topics that do not exist.
func (c Client) someTopics(ctx context.Context, names []string) (*kmsg.MetadataResponse, error) {
	return existingTopics(request.Metadata(ctx, c.to(AnyBroker), names...))
}

// existingTopics removes unknown and invalid topics from a Metadata response. It fails if a
// remaining topic has an error.
func existingTopics(resp *kmsg.MetadataResponse, err error) (*kmsg.MetadataResponse, error) {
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

// reassignments returns all running reassignments. The answer is the controller's, so it is never
// stale.
func (c Client) reassignments(ctx context.Context) (map[ident.TopicPartition]reassignment, error) {
	listed, err := request.ListReassignments(ctx, c.to(AnyBroker), controllerTimeoutMs, needing(toDescribe))
	running := map[ident.TopicPartition]reassignment{}
	for name, p := range listed {
		running[name] = reassignment{from: without(p.Replicas, p.AddingReplicas), to: without(p.Replicas, p.RemovingReplicas)}
	}
	return running, err
}

// disks is a broker's parsed DescribeLogDirs response.
type disks struct {
	dirs    []plan.Dir // dirs is sorted by path.
	logs    map[ident.TopicPartition]storedLog
	futures map[ident.TopicPartition]storedLog // copies on their way to another directory
}

// storedLog is the location and size of a replica's log.
type storedLog struct {
	// dir is an index into disks.dirs.
	dir   int16
	bytes int64
}

// disks describes a broker's log directories. It includes the logs of the given partitions, or all
// logs if the list is nil.
func (c Client) disks(ctx context.Context, broker int32, only []ident.TopicPartition) (*disks, error) {
	req := request.NewDescribeLogDirs(only...)
	if only == nil {
		req.Topics = nil
	}
	resp, err := req.RequestWith(ctx, c.to(broker))
	if err != nil {
		return nil, err
	}
	slices.SortFunc(resp.Dirs, func(a, b kmsg.DescribeLogDirsResponseDir) int { return cmp.Compare(a.Dir, b.Dir) })
	d := &disks{logs: map[ident.TopicPartition]storedLog{}, futures: map[ident.TopicPartition]storedLog{}}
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
				logs[ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = storedLog{dir: int16(i), bytes: max(p.Size, 0)}
			}
		}
	}
	return d, answer(resp.ErrorCode, nil, Denied{Operation: toDescribe})
}

// change assigns replicas to a partition. A nil list cancels the partition's reassignment.
type change struct {
	ident.TopicPartition
	replicas []int32
}

// reassign starts or cancels reassignments, and returns the result for each partition. Unless
// anyFactor is set, a controller of Kafka 4.1 or later refuses to change the replication factor.
func (c Client) reassign(ctx context.Context, changes []change, anyFactor bool) (map[ident.TopicPartition]error, error) {
	refused := map[ident.TopicPartition]error{}
	for batch := range slices.Chunk(changes, batchSize) {
		replicas := map[ident.TopicPartition][]int32{}
		for _, one := range batch {
			replicas[one.TopicPartition] = one.replicas
		}
		req := request.NewReassign(replicas, controllerTimeoutMs)
		req.AllowReplicationFactorChange = anyFactor
		results, err := request.Reassign(ctx, c.to(AnyBroker), req, needing(toAlter))
		if err != nil {
			return nil, err
		}
		maps.Copy(refused, results)
	}
	return refused, nil
}

// chooseDir tells a broker which log directory to use for its replica of p. The broker moves an
// existing replica to that directory. If the replica does not exist yet, the broker will later
// create it there.
func (c Client) chooseDir(ctx context.Context, p ident.TopicPartition, place plan.Place) error {
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	topic := kmsg.AlterReplicaLogDirsRequestDirTopic{Topic: p.Topic, Partitions: []int32{p.Partition}}
	req.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{Dir: place.Dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{topic}}}
	resp, err := req.RequestWith(ctx, c.to(place.Broker))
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

// elect runs preferred leader elections, and returns the number of leaders that changed. The
// controller skips a partition whose preferred leader is not in sync.
func (c Client) elect(ctx context.Context, partitions []ident.TopicPartition) (int, error) {
	elected := 0
	for batch := range slices.Chunk(partitions, batchSize) {
		req := request.NewElectLeaders(request.PreferredElection, batch, controllerTimeoutMs)
		resp, err := req.RequestWith(ctx, c.to(AnyBroker))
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

// without returns the elements of a that are not in b.
func without[T comparable](a, b []T) []T {
	return slices.DeleteFunc(slices.Clone(a), func(item T) bool { return slices.Contains(b, item) })
}

func containsAll(all, some []int32) bool { return len(without(some, all)) == 0 }

func sameBrokers(a, b []int32) bool { return len(a) == len(b) && containsAll(a, b) }

func overlap(a, b []int32) bool {
	return slices.ContainsFunc(a, func(id int32) bool { return slices.Contains(b, id) })
}
