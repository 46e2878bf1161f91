package tiered

import (
	"fmt"

	"gregor/internal/metadata"
	"gregor/internal/storage/log/logfile"
)

// Partition identifies a tiered partition. It includes the topic id, because a recreated topic must
// not inherit the segments of its predecessor.
type Partition struct {
	Topic   string
	TopicID metadata.UUID
	Index   int32
}

func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// Unnamed returns p without the topic name, for use as a map key. The segments of one partition may
// have different topic names: if a deleted topic is restored from the trash under a new name,
// Apache Kafka uploads further segments under that new name, as release 0.3.0 did.
func (p Partition) Unnamed() Partition { return Partition{TopicID: p.TopicID, Index: p.Index} }

// State is the stage that the copy or the deletion of a segment has reached. The values match
// Kafka's.
type State int8

// A segment passes through these states in order, but may skip CopyFinished.
const (
	CopyStarted State = iota
	CopyFinished
	DeleteStarted
	DeleteFinished
)

// Segment describes one copy of a log segment in the store. Every upload attempt gets a new ID.
type Segment struct {
	Partition     Partition
	ID            metadata.UUID
	First, Last   int64                // first and last offset, inclusive
	MaxTimestamp  int64                // largest timestamp of the records
	Size          int64                // bytes of records, before compression and encryption
	Epochs        []logfile.EpochStart // leader epochs of the records, ascending; read-only
	TxnIndexEmpty bool                 // true if the segment is known to have no aborted transaction
	Custom        []byte               // custom metadata of the storage plugin; nil if there is none

	State   State
	Broker  int32 // the broker that set State
	EventMs int64 // when State was set, in Unix milliseconds
}
