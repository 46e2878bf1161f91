package records

import "github.com/twmb/franz-go/pkg/kgo"

const anyPartition = -1

// chosenOr is a partitioner that keeps the partition of a record, unless that is anyPartition.
type chosenOr struct{ usual kgo.Partitioner }

func (p chosenOr) ForTopic(topic string) kgo.TopicPartitioner {
	return chosenOrForTopic{p.usual.ForTopic(topic)}
}

type chosenOrForTopic struct{ kgo.TopicPartitioner }

func (p chosenOrForTopic) RequiresConsistency(r *kgo.Record) bool {
	return r.Partition != anyPartition || p.TopicPartitioner.RequiresConsistency(r)
}

// PartitionByBackup is called instead of Partition, which some partitioners do not implement.
func (p chosenOrForTopic) PartitionByBackup(r *kgo.Record, n int, backlog kgo.TopicBackupIter) int {
	if r.Partition != anyPartition {
		return int(r.Partition)
	}
	if usual, ok := p.TopicPartitioner.(kgo.TopicBackupPartitioner); ok {
		return usual.PartitionByBackup(r, n, backlog)
	}
	return p.Partition(r, n)
}
