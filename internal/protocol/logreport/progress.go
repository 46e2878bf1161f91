package logreport

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// Progress is the position of a leader's log, which the leader sends with each change of the ISR.
type Progress struct {
	// EndOffset is higher than the offset of every record committed so far.
	EndOffset int64
	// LastEpoch is the leader epoch of the record before EndOffset; -1 if there is none, or it is
	// unknown.
	LastEpoch int32
	// Commits is set if the new ISR satisfies min.insync.replicas, so that the leader will continue
	// to commit records.
	Commits bool
}

const (
	progressTag   = 26490 // progressTag is a tagged field of each partition in AlterPartition.
	progressBytes = 8 + 4 + 1
)

// AddTo adds p to a partition of an AlterPartition request. It uses a tagged field, which Apache
// Kafka ignores.
func (p Progress) AddTo(change *kmsg.AlterPartitionRequestTopicPartition) {
	b := make([]byte, progressBytes)
	binary.BigEndian.PutUint64(b, uint64(p.EndOffset))
	binary.BigEndian.PutUint32(b[8:], uint32(p.LastEpoch))
	if p.Commits {
		b[12] = 1
	}
	change.UnknownTags.Set(progressTag, b)
}

// ProgressOf decodes the leader's log position from a partition of an AlterPartition request. It
// returns nil if the tagged field is absent.
func ProgressOf(change *kmsg.AlterPartitionRequestTopicPartition) *Progress {
	value, _ := tagged.Value(&change.UnknownTags, progressTag)
	if len(value) < progressBytes {
		return nil
	}
	return &Progress{int64(binary.BigEndian.Uint64(value)), int32(binary.BigEndian.Uint32(value[8:])), value[12] != 0}
}
