package coordinator

import "gregor/internal/base/javahash"

// PartitionOf returns which of n partitions stores a group or a transactional id. It works like
// Kafka's Utils.abs, which maps the smallest integer to 0.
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
