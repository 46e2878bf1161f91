package coordinator

import "gregor/internal/base/javahash"

// PartitionOf returns which of n partitions stores a group or a transactional id. As in Kafka, that
// is the absolute value of the key's Java hash code, modulo n. Like Kafka's Utils.abs, it treats
// the hash code math.MinInt32 as 0.
func PartitionOf(key string, n int32) int32 {
	h := javahash.Code(key)
	switch {
	case h == -1<<31:
		h = 0
	case h < 0:
		h = -h
	}
	return h % n
}
