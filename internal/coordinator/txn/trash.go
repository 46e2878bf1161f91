package txn

import (
	"gregor/internal/base/tagged"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Trash keeps the results of transactions for deleted topics that may come back: see metadata/comeback_transactions.go. A transaction
// knows only names, and a name may have gone to another topic. No method blocks. A caller that is told to wait asks again later.
type Trash interface {
	// StoreEnd has the end of a transaction stored for the deleted partitions of a name. It returns the id of the topic that has the
	// partition now, or zero, and whether the transaction must wait. shard is its partition of __transaction_state.
	StoreEnd(shard int32, m *Markers, p ident.TopicPartition) (present [16]byte, wait bool)
	// DelaysWrites reports whether a producer must wait before it learns that partitions are in its transaction.
	DelaysWrites(producer Producer, partitions []ident.TopicPartition) bool
	// HoldsUpRestore reports whether a topic has come back under another name, and has no leader until this transaction ends.
	HoldsUpRestore(producerID int64, partitions []ident.TopicPartition) bool
}

// noTrash is the Trash of a cluster in which every deletion is final.
type noTrash struct{}

func (noTrash) StoreEnd(int32, *Markers, ident.TopicPartition) ([16]byte, bool) {
	return [16]byte{}, false
}
func (noTrash) DelaysWrites(Producer, []ident.TopicPartition) bool { return false }
func (noTrash) HoldsUpRestore(int64, []ident.TopicPartition) bool  { return false }

// topicIDTag is a tagged field of ours in a topic of WriteTxnMarkers. Apache Kafka ignores it.
const topicIDTag = 26520

// MarkTopicID says which topic a marker is for. Otherwise a new topic of the same name would take a marker that has waited, or that comes
// from a coordinator with stale metadata, and the topic in the trash would never get it.
func MarkTopicID(t *kmsg.WriteTxnMarkersRequestMarkerTopic, id [16]byte) {
	if id != [16]byte{} {
		t.UnknownTags.Set(topicIDTag, id[:])
	}
}

// MarkedTopicID returns the id of MarkTopicID, or zero.
func MarkedTopicID(t *kmsg.WriteTxnMarkersRequestMarkerTopic) (id [16]byte) {
	value, _ := tagged.Value(&t.UnknownTags, topicIDTag)
	copy(id[:], value)
	return id
}
