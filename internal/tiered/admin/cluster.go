package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"
	"gregor/internal/tiered/owner"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// startTimeout is how long brokers that have just started may need to create __remote_log_metadata.
const startTimeout = 15 * time.Second

// ErrNoTiering means that the cluster has no __remote_log_metadata topic.
var ErrNoTiering = errors.New("the cluster has no topic " + ident.RemoteLogTopic + ". Its brokers create that when they run with " +
	"tiered storage, for example with remote.log.storage.url, and when there are enough brokers for its replicas")

// Cluster summarizes a Metadata response.
type Cluster struct {
	ID      string
	Brokers []int32           // ids of the running brokers
	Topics  map[string]*Topic // the requested topics that exist

	// kept contains the ids of topics that still exist, but in the trash or under a new name.
	// FindKept fills it.
	kept map[metadata.UUID]bool
}

// Topic contains the id and the partition leaders of a topic.
type Topic struct {
	ID      metadata.UUID
	Leaders []int32 // leader of each partition, or -1
}

// Describe returns the brokers of the cluster and the named topics that exist. It fails if the user
// may not describe one of the topics, so that a hidden topic is never mistaken for a missing topic.
// It does not retry.
func (c Client) Describe(ctx context.Context, topics ...string) (*Cluster, error) {
	resp, err := request.Metadata(ctx, c.To(AnyBroker), slices.Compact(slices.Sorted(slices.Values(topics)))...)
	if err != nil {
		return nil, err
	}
	return clusterOf(resp)
}

// DescribeAll is like Describe, but returns all topics that the user may describe.
func (c Client) DescribeAll(ctx context.Context) (*Cluster, error) {
	resp, err := request.AllMetadata(ctx, c.To(AnyBroker))
	if err != nil {
		return nil, err
	}
	return clusterOf(resp)
}

func clusterOf(resp *kmsg.MetadataResponse) (*Cluster, error) {
	cluster := &Cluster{Topics: map[string]*Topic{}}
	if resp.ClusterID != nil {
		cluster.ID = *resp.ClusterID
	}
	for _, b := range resp.Brokers {
		cluster.Brokers = append(cluster.Brokers, b.NodeID)
	}
	for _, t := range resp.Topics {
		if t.Topic == nil || t.ErrorCode == kerr.UnknownTopicOrPartition.Code || t.ErrorCode == kerr.InvalidTopicException.Code {
			continue
		}
		err := answer(t.ErrorCode, nil, "Describe on topic "+*t.Topic)
		if err != nil {
			return nil, err
		}
		topic := &Topic{ID: t.TopicID, Leaders: make([]int32, len(t.Partitions))}
		for _, p := range t.Partitions {
			if p.Partition >= 0 && int(p.Partition) < len(topic.Leaders) {
				topic.Leaders[p.Partition] = p.Leader
			}
		}
		cluster.Topics[*t.Topic] = topic
	}
	return cluster, nil
}

// Has reports whether the cluster has a topic with the name and the topic id of p.
func (c *Cluster) Has(p tiered.Partition) bool {
	topic := c.Topics[p.Topic]
	return topic != nil && topic.ID == p.TopicID
}

// LeaderOf returns the leader of a partition, or -1 and a transient error.
func (c *Cluster) LeaderOf(p tiered.Partition) (int32, error) {
	if !c.Has(p) || int(p.Index) >= len(c.Topics[p.Topic].Leaders) {
		return -1, request.Transient(fmt.Errorf("the cluster does not have %s", p))
	}
	leader := c.Topics[p.Topic].Leaders[p.Index]
	if leader < 0 {
		return -1, request.Transient(fmt.Errorf("%s has no leader", p))
	}
	return leader, nil
}

// Identify returns the cluster id and the topic id of __remote_log_metadata. Together they identify
// the cluster as the owner of its key prefix in the remote store. Identify also returns the
// partition count of that topic.
func (c Client) Identify(ctx context.Context) (who owner.Cluster, partitions int32, err error) {
	// The first request is not retried, so that a wrong address or password fails immediately.
	_, err = c.Describe(ctx)
	if err != nil {
		return who, 0, err
	}
	err = request.Retry(ctx, startTimeout, func() error {
		cluster, err := c.Describe(ctx, ident.RemoteLogTopic)
		if err != nil {
			return err
		}
		topic := cluster.Topics[ident.RemoteLogTopic]
		if topic == nil || len(topic.Leaders) == 0 {
			return request.Transient(ErrNoTiering)
		}
		who = owner.Cluster{ID: cluster.ID, MetadataTopic: topic.ID}
		partitions = int32(len(topic.Leaders))
		return nil
	})
	return who, partitions, err
}

// LeaderOf asks for the leader of a partition. It returns -1 with an error, and does not retry.
func (c Client) LeaderOf(ctx context.Context, p tiered.Partition) (int32, error) {
	cluster, err := c.Describe(ctx, p.Topic)
	if err != nil {
		return -1, err
	}
	return cluster.LeaderOf(p)
}

// atLeader calls attempt with the current leader of a partition, and retries after transient
// errors.
func (c Client) atLeader(ctx context.Context, p tiered.Partition, attempt func(leader int32) error) error {
	return request.Retry(ctx, RetryTimeout, func() error {
		leader, err := c.LeaderOf(ctx, p)
		if err != nil {
			return err
		}
		return attempt(leader)
	})
}

// Offsets sends ListOffsets to the leaders of the partitions. It retries transient errors, and
// gives up when it has made no progress for the given timeout. If it fails, it still returns the
// offsets received so far.
func (c Client) Offsets(
	ctx context.Context, partitions []tiered.Partition, timestamp int64, timeout time.Duration,
) (map[tiered.Partition]int64, error) {
	offsets := map[tiered.Partition]int64{}
	for {
		before := len(offsets)
		err := request.Retry(ctx, timeout, func() error { return c.addOffsets(ctx, offsets, partitions, timestamp) })
		if !request.IsTransient(err) || len(offsets) == before {
			return offsets, err
		}
	}
}

func (c Client) addOffsets(ctx context.Context, offsets map[tiered.Partition]int64, partitions []tiered.Partition, timestamp int64) error {
	var lacking []tiered.Partition
	var names []string
	for _, p := range partitions {
		if _, has := offsets[p]; !has {
			lacking = append(lacking, p)
			names = append(names, p.Topic)
		}
	}
	if len(lacking) == 0 {
		return nil
	}
	cluster, err := c.Describe(ctx, names...)
	if err != nil {
		return err
	}
	var failure error
	led := map[int32][]tiered.Partition{}
	for _, p := range lacking {
		leader, err := cluster.LeaderOf(p)
		if err != nil {
			failure = err
			continue
		}
		led[leader] = append(led[leader], p)
	}
	for _, leader := range slices.Sorted(maps.Keys(led)) {
		err := c.listOffsets(ctx, leader, led[leader], timestamp, offsets)
		if err != nil {
			failure = err
		}
	}
	return failure
}

func (c Client) listOffsets(
	ctx context.Context, leader int32, partitions []tiered.Partition, timestamp int64, offsets map[tiered.Partition]int64,
) error {
	var names []ident.TopicPartition
	for _, p := range partitions {
		names = append(names, ident.TopicPartition{Topic: p.Topic, Partition: p.Index})
	}
	listed, err := request.ListOffsets(ctx, c.To(leader), request.NewListOffsets(timestamp, names...))
	if err != nil {
		return err
	}
	var failure error
	for i, p := range partitions {
		offset, err := listed.Of(names[i])
		if err == nil {
			offsets[p] = offset
		} else if failure == nil {
			err = ExplainDenial(err, "Describe on topic "+p.Topic)
			failure = fmt.Errorf("broker %d does not tell the offsets of %s: %w", leader, p, err)
		}
	}
	return failure
}
