package scan

import (
	"context"
	"errors"
	"fmt"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	// ErrNoTopic means that the topic does not exist, or no longer exists.
	ErrNoTopic = errors.New("does not exist")
	// ErrRecreated is like ErrNoTopic, but another topic has the name now.
	ErrRecreated = fmt.Errorf("was deleted and created again, so the original topic %w", ErrNoTopic)
)

// IsMissing reports whether a broker does not know the topic. Its metadata may just be stale.
func IsMissing(err error) bool { return errors.Is(err, ErrNoTopic) && !errors.Is(err, ErrRecreated) }

// Leaders is what a client knows about the leaders of one topic.
type Leaders struct {
	topic   request.Topic
	leaders []int32         // leaders has the leader of each partition, or -1.
	epochs  map[int32]int32 // epochs has the newest leader epoch of each partition.
}

// NewLeaders returns the leaders of a topic that has not been looked up yet.
func NewLeaders(topic string) *Leaders {
	return &Leaders{topic: request.Topic{Name: topic}, epochs: map[int32]int32{}}
}

// Topic returns the name and the id of the topic.
func (l *Leaders) Topic() request.Topic { return l.topic }

// ByPartition returns the leader of each partition, or -1. The next LookUp changes the list.
func (l *Leaders) ByPartition() []int32 { return l.leaders }

// LookUp asks a broker for the leaders, and keeps those that are newer than the broker's.
func (l *Leaders) LookUp(ctx context.Context, broker kmsg.Requestor) error {
	resp, err := request.Metadata(ctx, broker, l.topic.Name)
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 {
		return request.ErrIncomplete
	}
	found := resp.Topics[0]
	switch {
	case found.ErrorCode == kerr.UnknownTopicOrPartition.Code && len(resp.Brokers) == 0 && l.leaders != nil:
		return request.ErrIncomplete // Apache Kafka on ZooKeeper answers before it has any metadata.
	case found.ErrorCode == kerr.UnknownTopicOrPartition.Code:
		return fmt.Errorf("topic %s %w", l.topic.Name, ErrNoTopic)
	case found.ErrorCode != 0:
		return fmt.Errorf("cannot look up topic %s: %w", l.topic.Name, request.Answer(found.ErrorCode, nil))
	case len(found.Partitions) == 0:
		return request.ErrIncomplete
	case l.leaders != nil && l.topic.ID != found.TopicID:
		return fmt.Errorf("topic %s %w", l.topic.Name, ErrRecreated)
	}
	l.topic.ID = found.TopicID
	for len(l.leaders) < len(found.Partitions) {
		l.leaders = append(l.leaders, -1)
	}
	for _, p := range found.Partitions {
		// A broker that was cut off still acts as the leader, and tells an old end (KIP-320).
		// Without topic ids, a lower epoch may be that of a new topic with the same name.
		isStale := 0 <= p.LeaderEpoch && p.LeaderEpoch < l.epochs[p.Partition] && found.TopicID != [16]byte{}
		if l.checkPartition(p.Partition) == nil && !isStale {
			l.epochs[p.Partition] = p.LeaderEpoch
			l.leaders[p.Partition] = p.Leader
		}
	}
	return nil
}

func (l *Leaders) checkPartition(partition int32) error {
	if partition < 0 || int(partition) >= len(l.leaders) {
		return fmt.Errorf("topic %s has no partition %d; its partitions are 0 to %d", l.topic.Name, partition, len(l.leaders)-1)
	}
	return nil
}
