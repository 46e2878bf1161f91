package records

import (
	"math/rand/v2"

	"gregor/internal/admin/records/write"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	anyPartition = -1
	// Lines without keys stay in one partition for stickyBytes, and so keep their order. Each line
	// counts with lineOverheadBytes, so that empty lines move on too.
	stickyBytes       = 16 << 10
	lineOverheadBytes = 7
)

// partitioner chooses partitions as Kafka's Java client does.
type partitioner struct {
	byKey     kgo.TopicPartitioner
	sticky    int
	roomBytes int // roomBytes is how much more goes to the sticky partition.
}

func newPartitioner() *partitioner {
	return &partitioner{byKey: kgo.StickyKeyPartitioner(nil).ForTopic("")}
}

// choose returns the partition of a line. leaders has the leader of each partition, or -1.
func (p *partitioner) choose(l *line, leaders []int32) int32 {
	switch {
	case l.partition != anyPartition:
		return l.partition
	case l.Key != nil:
		return int32(p.byKey.Partition(&kgo.Record{Key: l.Key}, len(leaders)))
	case p.roomBytes <= 0 || p.sticky >= len(leaders):
		p.sticky = randomPartition(leaders)
		p.roomBytes = stickyBytes
	}
	p.roomBytes -= write.DataBytes(&l.Record) + lineOverheadBytes
	return int32(p.sticky)
}

// randomPartition prefers the partitions that have a leader.
func randomPartition(leaders []int32) int {
	start := rand.N(len(leaders))
	for i := range leaders {
		partition := (start + i) % len(leaders)
		if leaders[partition] >= 0 {
			return partition
		}
	}
	return start
}
