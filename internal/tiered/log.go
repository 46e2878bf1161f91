package tiered

import "gregor/internal/storage/log/logfile"

// Log contains the read-only methods of [log.Log] that remote reads need.
type Log interface {
	RemoteTopic() string
	TopicID() [16]byte
	Partition() int32

	StartOffset() int64
	LocalStartOffset() int64
	EndOffset() int64
	Epochs() []logfile.EpochStart
	// LocalAborted returns the aborted transactions that have records between two offsets, and
	// whose markers are in local segments.
	LocalAborted(from, end int64) ([]logfile.AbortedTxn, error)
}

// PartitionOf returns the partition of a log.
func PartitionOf(l Log) Partition {
	return Partition{Topic: l.RemoteTopic(), TopicID: l.TopicID(), Index: l.Partition()}
}
