package txn

import (
	"gregor/internal/base/tagged"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Trash stores the commits and aborts of transactions for deleted topics that may still be
// restored; see metadata/comeback_transactions.go. A transaction knows its topics only by name, and
// one name can stand for both a deleted topic and a newly created one.
//
// No method blocks. If a method tells the caller to wait, the caller must call it again later.
type Trash interface {
	// StoreEnd is called before a transaction marker is sent to p. If the trash holds a deleted
	// partition with the same name, StoreEnd starts to record the commit or abort in the cluster
	// metadata. shard is the transaction's partition of __transaction_state.
	//
	// It returns the id of the live topic that contains p, or zero if there is none. It also
	// reports whether the marker must wait until the outcome is recorded.
	StoreEnd(shard int32, m *Markers, p ident.TopicPartition) (present [16]byte, wait bool)
	// DelaysWrites reports whether a producer's new transaction must wait before it writes to the
	// given partitions. It must if the previous transaction wrote to a topic that is now deleted,
	// and a leader that does not know of the deletion could mix up the two transactions.
	// AddPartitions still adds the partitions, but returns a retriable error.
	DelaysWrites(producer Producer, partitions []ident.TopicPartition) bool
	// HoldsUpRestore reports whether the transaction has written to a topic that is being restored
	// under another name. Such a topic gets no leader until the transaction ends.
	HoldsUpRestore(producerID int64, partitions []ident.TopicPartition) bool
}

// noTrash is the Trash of a cluster in which every deletion is final.
type noTrash struct{}

func (noTrash) StoreEnd(int32, *Markers, ident.TopicPartition) ([16]byte, bool) {
	return [16]byte{}, false
}
func (noTrash) DelaysWrites(Producer, []ident.TopicPartition) bool { return false }
func (noTrash) HoldsUpRestore(int64, []ident.TopicPartition) bool  { return false }

// topicIDTag is a gregor-specific tagged field with the topic id, in each topic of a
// WriteTxnMarkers request. Apache Kafka ignores it.
const topicIDTag = 26520

// MarkTopicID adds the topic id to a topic of a WriteTxnMarkers request. Without the id, a marker
// that is delayed or based on stale metadata could be written to a new topic of the same name, and
// the topic in the trash would never get it.
func MarkTopicID(t *kmsg.WriteTxnMarkersRequestMarkerTopic, id [16]byte) {
	if id != [16]byte{} {
		t.UnknownTags.Set(topicIDTag, id[:])
	}
}

// MarkedTopicID returns the topic id that MarkTopicID has added, or zero.
func MarkedTopicID(t *kmsg.WriteTxnMarkersRequestMarkerTopic) (id [16]byte) {
	value, _ := tagged.Value(&t.UnknownTags, topicIDTag)
	copy(id[:], value)
	return id
}
