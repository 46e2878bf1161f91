package ident

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// TopicPartition identifies a partition by the name of its topic.
type TopicPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// String returns Kafka's notation, such as "orders-3".
func (p TopicPartition) String() string { return p.Topic + "-" + strconv.Itoa(int(p.Partition)) }

// Compare orders partitions by topic name, and then by number.
func (p TopicPartition) Compare(q TopicPartition) int {
	return cmp.Or(strings.Compare(p.Topic, q.Topic), cmp.Compare(p.Partition, q.Partition))
}

// TopicIDPartition identifies a partition by the id of its topic.
type TopicIDPartition struct {
	TopicID   UUID
	Partition int32
}

// Compare orders partitions by the bytes of the topic id, and then by number.
func (p TopicIDPartition) Compare(q TopicIDPartition) int {
	return cmp.Or(bytes.Compare(p.TopicID[:], q.TopicID[:]), cmp.Compare(p.Partition, q.Partition))
}

// PartitionKey identifies a partition as a Produce or Fetch request does: by topic name in older
// versions, and by topic id in newer versions. The unused field is zero.
type PartitionKey struct {
	Topic     string
	TopicID   UUID
	Partition int32
}

// SameTopic reports whether two keys refer to the same topic.
func (k *PartitionKey) SameTopic(other *PartitionKey) bool {
	return k.Topic == other.Topic && k.TopicID == other.TopicID
}

// SortedPartitions returns the keys of a map in the order of [TopicPartition.Compare].
func SortedPartitions[V any](m map[TopicPartition]V) []TopicPartition {
	keys := slices.AppendSeq(make([]TopicPartition, 0, len(m)), maps.Keys(m))
	slices.SortFunc(keys, TopicPartition.Compare)
	return keys
}

// ByTopic groups partitions by topic, and calls the callback once per topic with the partition
// numbers. Topics and numbers keep the order in which they first appear. The list need not be
// sorted.
func ByTopic(partitions []TopicPartition, each func(topic string, numbers []int32)) {
	var topics []string
	numbers := map[string][]int32{}
	for _, p := range partitions {
		if numbers[p.Topic] == nil {
			topics = append(topics, p.Topic)
		}
		numbers[p.Topic] = append(numbers[p.Topic], p.Partition)
	}
	for _, topic := range topics {
		each(topic, numbers[topic])
	}
}
