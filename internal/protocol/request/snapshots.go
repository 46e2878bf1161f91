package request

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/ident"
)

// NewFetchSnapshot builds the request of a node for a part of a metadata snapshot (KIP-630).
func NewFetchSnapshot(node, maxBytes int32, part kmsg.FetchSnapshotRequestTopicPartition) *kmsg.FetchSnapshotRequest {
	topic := kmsg.FetchSnapshotRequestTopic{Topic: ident.MetadataTopic, Partitions: []kmsg.FetchSnapshotRequestTopicPartition{part}}
	return &kmsg.FetchSnapshotRequest{ReplicaID: node, MaxBytes: maxBytes, Topics: []kmsg.FetchSnapshotRequestTopic{topic}}
}
