package broker

import (
	"math"

	"gregor/internal/broker/response"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxListsOfPartition limits how often a request of version 0 may name one partition, because each
// answer can be as long as the partition's list of segments.
const maxListsOfPartition = 10

// listSegmentOffsets answers version 0 of ListOffsets, which is older than the timestamps of
// records. For each partition it lists the end of the log and the starts of the segments, from the
// requested time backwards. The time of a segment is that of its file.
func (b *Broker) listSegmentOffsets(req *kmsg.ListOffsetsRequest) *kmsg.ListOffsetsResponse {
	isolation := replica.ReadUncommitted
	if req.ReplicaID != -1 {
		isolation = replica.ReadAll
	}
	times := map[ident.TopicPartition]int{}
	resp := kmsg.NewPtrListOffsetsResponse()
	resp.Topics = response.AnswerAll(req.Topics, func(t *kmsg.ListOffsetsRequestTopic) kmsg.ListOffsetsResponseTopic {
		answers := response.AnswerAll(t.Partitions, func(p *kmsg.ListOffsetsRequestTopicPartition) offsetAnswer {
			key := ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			times[key]++
			if times[key] > maxListsOfPartition {
				return response.ListOffsetsError(p.Partition, kerr.InvalidRequest.Code)
			}
			offsets, err := b.segmentOffsets(t.Topic, p, isolation)
			answer := b.offsetAnswerOf(0, p.Partition, replica.OffsetInfo{}, err)
			answer.OldStyleOffsets = offsets
			return answer
		})
		return kmsg.ListOffsetsResponseTopic{Topic: t.Topic, Partitions: answers}
	})
	return resp
}

func (b *Broker) segmentOffsets(topic string, p *kmsg.ListOffsetsRequestTopicPartition, isolation replica.Isolation) ([]int64, error) {
	if !timestampKnown(p.Timestamp, 0) {
		return nil, kerr.UnsupportedVersion
	}
	part, err := b.replicas.Partition(topic, p.Partition)
	if err != nil {
		return nil, err
	}
	// edge is the start of the log if the client asks for that, and otherwise the end.
	edge, err := part.ListOffset(min(p.Timestamp, request.Latest), isolation, replica.NoEpoch)
	l, n := part.Log(), int(p.MaxNumOffsets)
	switch {
	case err != nil || n <= 0:
		return nil, err
	case p.Timestamp == request.Earliest || p.Timestamp == request.Latest && n == 1:
		return []int64{edge.Offset}, nil
	case l == nil || l.StartInDoubt():
		return nil, replica.ErrOffsetNotAvailable
	case p.Timestamp != request.Latest && p.Timestamp < b.now().UnixMilli():
		return l.SegmentStarts(edge.Offset+1, p.Timestamp, n) // an empty segment starts at the end
	}
	starts, err := l.SegmentStarts(edge.Offset, math.MaxInt64, n-1)
	return append([]int64{edge.Offset}, starts...), err
}
