package request

import (
	"cmp"
	"context"

	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// These special timestamps make ListOffsets return a position in the log instead of searching by
// time.
const (
	// Latest selects the high watermark, or the last stable offset for read_committed.
	Latest = -1
	// Earliest selects the log start offset.
	Earliest = -2
	// MaxTimestamp selects the local record with the highest timestamp (KIP-734).
	MaxTimestamp = -3
	// EarliestLocal selects the first offset on the broker's own disk (KIP-405).
	EarliestLocal = -4
	// LatestTiered selects the last offset in remote storage (KIP-1005).
	LatestTiered = -5
	// EarliestPendingUpload selects the first offset that is not yet in remote storage (KIP-1023).
	// The result is -1 for a topic without tiered storage.
	EarliestPendingUpload = -6
)

// DebuggingReplica is the replica id with which [Latest] selects the end of the log, including
// the records that are not committed. Unlike Apache Kafka, gregor also answers for a partition
// without a leader. If the partition has a leader, only the leader answers.
const DebuggingReplica = -2

// NewListOffsets builds the ListOffsets request of a consumer, with read_uncommitted and without
// leader epochs. The partitions of each topic keep their order.
func NewListOffsets(timestamp int64, partitions ...ident.TopicPartition) *kmsg.ListOffsetsRequest {
	req := kmsg.NewPtrListOffsetsRequest()
	ident.ByTopic(partitions, func(topic string, numbers []int32) {
		t := kmsg.ListOffsetsRequestTopic{Topic: topic}
		for _, number := range numbers {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition = number
			p.Timestamp = timestamp
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	})
	return req
}

// Offsets contains the result of [ListOffsets] for each partition in the response.
type Offsets map[ident.TopicPartition]kmsg.ListOffsetsResponseTopicPartition

// Of returns the offset of a partition, or -1 and an error. The error is [ErrIncomplete] if the
// broker returned neither an offset nor an error code.
func (o Offsets) Of(p ident.TopicPartition) (int64, error) {
	result, found := o[p]
	if !found || result.ErrorCode != 0 || result.Offset < 0 {
		return -1, cmp.Or(Answer(result.ErrorCode, nil), ErrIncomplete)
	}
	return result.Offset, nil
}

// ListOffsets sends req. It returns an error only if no response arrives.
func ListOffsets(ctx context.Context, to kmsg.Requestor, req *kmsg.ListOffsetsRequest) (Offsets, error) {
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	offsets := Offsets{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			offsets[ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = p
		}
	}
	return offsets, nil
}

// ListOffset returns the offset of one partition, with the errors of [Offsets.Of]. Unless
// leaderEpoch is [NoEpoch], the broker refuses the request in any other leader epoch.
func ListOffset(ctx context.Context, leader kmsg.Requestor, p ident.TopicPartition, leaderEpoch int32,
	timestamp int64,
) (int64, error) {
	req := NewListOffsets(timestamp, p)
	req.Topics[0].Partitions[0].CurrentLeaderEpoch = leaderEpoch
	offsets, err := ListOffsets(ctx, leader, req)
	if err != nil {
		return -1, err
	}
	return offsets.Of(p)
}
