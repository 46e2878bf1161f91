package coordinator

import (
	"testing"

	"gregor/internal/base/javahash"
)

// PartitionOf must choose the same coordinator partition as Kafka. The table lists each key's Java
// hashCode, and its partition in a topic with 50 partitions.
func TestPartitionOfAgreesWithKafka(t *testing.T) {
	for _, c := range []struct {
		key       string
		hash      int32
		partition int32
	}{
		{"", 0, 0},
		{"a", 97, 47},
		{"my-group", -1906497762, 12},
		{"polygenelubricants", -1 << 31, 0},
		{"über", 7604755, 5},
		{"😀", 1772899, 49},
	} {
		if got := javahash.Code(c.key); got != c.hash {
			t.Errorf("hash of %q: got %d, want %d", c.key, got, c.hash)
		}
		if got := PartitionOf(c.key, 50); got != c.partition {
			t.Errorf("partition of %q: got %d, want %d", c.key, got, c.partition)
		}
	}
}
