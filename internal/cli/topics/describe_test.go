package topics

import (
	"bytes"
	"testing"
)

// TestTopicDescriptionMatchesKafka checks the output against the formats of Apache Kafka 3.9, which
// prints "Elr: N/A", and of Apache Kafka 4.3.
func TestTopicDescriptionMatchesKafka(t *testing.T) {
	topic := topicDescription{
		Topic: "orders", TopicID: "oIpHN3jxQlen3YZEYjBHTA", PartitionCount: 3, ReplicationFactor: 2,
		Configs:     map[string]string{"compression.type": "lz4", "retention.ms": "1000"},
		configOrder: []string{"compression.type", "retention.ms"},
	}
	partitions := []partitionDescription{
		{Partition: 0, Leader: new(int32(2)), Replicas: []int32{2, 0}, ISR: []int32{2, 0}},
		{Partition: 1, Replicas: []int32{1, 2}, ISR: []int32{}, ELR: []int32{1}, LastKnownELR: []int32{}},
		{Partition: 2, Leader: new(int32(0)), Replicas: []int32{0, 1, 2}, ISR: []int32{0},
			ELR: []int32{}, LastKnownELR: []int32{}, moving: true, Adding: []int32{2}},
	}
	var out bytes.Buffer
	topic.print(&out)
	for _, p := range partitions {
		p.print(&out, "orders")
	}
	want := "Topic: orders\tTopicId: oIpHN3jxQlen3YZEYjBHTA\tPartitionCount: 3\tReplicationFactor: 2\tConfigs: compression.type=lz4,retention.ms=1000\n" +
		"\tTopic: orders\tPartition: 0\tLeader: 2\tReplicas: 2,0\tIsr: 2,0\tElr: N/A\tLastKnownElr: N/A\n" +
		"\tTopic: orders\tPartition: 1\tLeader: none\tReplicas: 1,2\tIsr: \tElr: 1\tLastKnownElr: \n" +
		"\tTopic: orders\tPartition: 2\tLeader: 0\tReplicas: 0,1,2\tIsr: 0\tAdding Replicas: 2\tRemoving Replicas: \tElr: \tLastKnownElr: \n"
	if out.String() != want {
		t.Errorf(" got\n%s\nwant\n%s", out.String(), want)
	}
	if n := partitions[2].replicationFactor(); n != 2 {
		t.Errorf("replication factor %d while a replica is being added", n)
	}
}
