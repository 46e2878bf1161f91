package tiered

import (
	"fmt"

	"gregor/internal/metadata"
	"gregor/internal/storage/log/logfile"
)

// Partition names a partition. A topic of the same name with another id is another topic.
type Partition struct {
	Topic   string
	TopicID metadata.UUID
	Index   int32
}

func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// Unnamed returns what identifies the partition. Its segments may have several names: Apache Kafka and older releases copy under the
// new name of a topic that has come back from the trash.
func (p Partition) Unnamed() Partition { return Partition{TopicID: p.TopicID, Index: p.Index} }

// State says how far the copy or the deletion of a segment has come. The numbers are Kafka's.
type State int8

// The states of a segment. It passes them in this order, and may skip CopyFinished.
const (
	CopyStarted State = iota
	CopyFinished
	DeleteStarted
	DeleteFinished
)

// Segment is one copy of a log segment in the store. Each try to copy has an id of its own.
type Segment struct {
	Partition     Partition
	ID            metadata.UUID
	First, Last   int64                // offsets, both included
	MaxTimestamp  int64                // the largest of its records
	Size          int64                // of its records, before compression and encryption
	Epochs        []logfile.EpochStart // of its records, ascending; never changed in place
	TxnIndexEmpty bool                 // it is known to have no aborted transaction
	Custom        []byte               // custom metadata of the storage plugin; nil if there is none

	State   State
	Broker  int32 // who has set the state
	EventMs int64 // and when
}
