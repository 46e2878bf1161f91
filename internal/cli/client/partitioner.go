package client

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"gregor/internal/config"

	"github.com/twmb/franz-go/pkg/kgo"
)

// roundRobinPartitioner spreads records evenly over the partitions. Unless ignoreKeys is set,
// records with a key are partitioned by the murmur2 hash of the key, as in Kafka's clients.
//
// It begins with a random partition. Otherwise all runs with one record would write to the first.
type roundRobinPartitioner struct{ ignoreKeys bool }

func (p roundRobinPartitioner) ForTopic(string) kgo.TopicPartitioner {
	return &roundRobinTopic{ignoreKeys: p.ignoreKeys, next: rand.Int(), byKey: kgo.StickyKeyPartitioner(nil).ForTopic("")}
}

type roundRobinTopic struct {
	ignoreKeys bool
	next       int
	byKey      kgo.TopicPartitioner
}

func (t *roundRobinTopic) keyed(r *kgo.Record) bool { return !t.ignoreKeys && r.Key != nil }

// RequiresConsistency returns false for round-robin records, so that they skip partitions without a
// leader.
func (t *roundRobinTopic) RequiresConsistency(r *kgo.Record) bool { return t.keyed(r) }

func (t *roundRobinTopic) Partition(r *kgo.Record, n int) int {
	if t.keyed(r) {
		return t.byKey.Partition(r, n)
	}
	p := t.next % n
	t.next = p + 1
	return p
}

// PartitionerFor returns the partitioner that partitioner.class and partitioner.ignore.keys select.
func PartitionerFor(props map[string]string) (kgo.Partitioner, error) {
	class, set := props["partitioner.class"]
	ignoreKeys := config.IsTrue(props["partitioner.ignore.keys"])
	if !set {
		return roundRobinPartitioner{ignoreKeys: ignoreKeys}, nil
	}
	switch strings.TrimPrefix(strings.TrimSpace(class), "org.apache.kafka.clients.producer.") {
	case "RoundRobinPartitioner":
		return roundRobinPartitioner{ignoreKeys: true}, nil
	case "", "internals.DefaultPartitioner", "internals.BuiltInPartitioner":
		return kgo.UniformBytesPartitioner(16<<10, true, !ignoreKeys, nil), nil
	case "UniformStickyPartitioner":
		return kgo.StickyPartitioner(), nil
	}
	return nil, fmt.Errorf(
		"partitioner.class is %q, which this tool does not support: leave it out (keyless records take turns), or set it to org.apache.kafka.clients.producer.RoundRobinPartitioner, org.apache.kafka.clients.producer.UniformStickyPartitioner, or nothing (partitioner.class=) for the Java client's default",
		class)
}
