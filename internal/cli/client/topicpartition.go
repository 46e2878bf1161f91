package client

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

func (p TopicPartition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

func ComparePartitions(a, b TopicPartition) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// SortedPartitions are the partitions of a map in order.
func SortedPartitions[V any](m map[TopicPartition]V) []TopicPartition {
	keys := make([]TopicPartition, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.SortFunc(keys, ComparePartitions)
	return keys
}

// ByTopic groups partitions, which are in order, for requests that want them by topic.
func ByTopic(partitions []TopicPartition, each func(topic string, partitions []int32)) {
	for len(partitions) > 0 {
		topic := partitions[0].Topic
		var ids []int32
		for len(partitions) > 0 && partitions[0].Topic == topic {
			ids = append(ids, partitions[0].Partition)
			partitions = partitions[1:]
		}
		each(topic, ids)
	}
}
