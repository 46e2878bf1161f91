package catalog

import (
	"fmt"
	"strings"

	"gregor/internal/tiered"
)

// StateName returns Kafka's name of a state.
func StateName(s tiered.State) string {
	return [...]string{"COPY_SEGMENT_STARTED", "COPY_SEGMENT_FINISHED", "DELETE_SEGMENT_STARTED", "DELETE_SEGMENT_FINISHED"}[s]
}

// String returns a decoded record as Kafka's tools print it.
func (r Record) String() string {
	s := r.Segment
	partition := fmt.Sprintf("%s:%s", s.Partition.TopicID, s.Partition)
	if r.Kind == DeletePartition {
		state := [...]string{"DELETE_PARTITION_MARKED", "DELETE_PARTITION_STARTED", "DELETE_PARTITION_FINISHED"}[r.Deletion]
		return fmt.Sprintf("RemotePartitionDeleteMetadata{topicPartition=%s, state=%s, eventTimestampMs=%d, brokerId=%d}",
			partition, state, s.EventMs, s.Broker)
	}
	id := fmt.Sprintf("RemoteLogSegmentId{topicIdPartition=%s, id=%s}", partition, s.ID)
	custom := "Optional.empty"
	if s.Custom != nil {
		custom = fmt.Sprintf("Optional[CustomMetadata{%d bytes}]", len(s.Custom))
	}
	if r.Kind == UpdateSegment {
		return fmt.Sprintf(
			"RemoteLogSegmentMetadataUpdate{remoteLogSegmentId=%s, customMetadata=%s, state=%s, eventTimestampMs=%d, brokerId=%d}",
			id, custom, StateName(s.State), s.EventMs, s.Broker)
	}
	var epochs []string
	for _, epoch := range s.Epochs {
		epochs = append(epochs, fmt.Sprintf("%d=%d", epoch.Epoch, epoch.Start))
	}
	return fmt.Sprintf("RemoteLogSegmentMetadata{remoteLogSegmentId=%s, startOffset=%d, endOffset=%d, brokerId=%d, maxTimestampMs=%d, "+
		"eventTimestampMs=%d, segmentLeaderEpochs={%s}, segmentSizeInBytes=%d, customMetadata=%s, state=%s, txnIdxEmpty=%t}",
		id, s.First, s.Last, s.Broker, s.MaxTimestamp, s.EventMs,
		strings.Join(epochs, ", "), s.Size, custom, StateName(s.State), s.TxnIndexEmpty)
}
