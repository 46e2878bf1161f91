package cluster

import (
	"context"
	"slices"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Offsets maps partitions of one State to offsets.
type Offsets map[*Partition]int64

// Of returns the offset of partition p, or -1 if it is unknown.
func (o Offsets) Of(p *Partition) int64 {
	if offset, ok := o[p]; ok {
		return offset
	}
	return -1
}

// byLeader groups partitions by their leader. ids are the leaders that are up.
func (s *State) byLeader(partitions []*Partition) (ids []int32, led map[int32][]ident.TopicPartition) {
	led = map[int32][]ident.TopicPartition{}
	for _, p := range partitions {
		led[p.Leader] = append(led[p.Leader], ident.TopicPartition{Topic: p.Topic.Name, Partition: p.Partition})
	}
	return slices.DeleteFunc(s.Up(), func(id int32) bool { return led[id] == nil }), led
}

// Offsets returns each partition's first offset at or after timestampMs, or -1 if there is no such
// record. It omits partitions whose leader fails to respond.
func (c *Client) Offsets(ctx context.Context, s *State, partitions []*Partition, timestampMs int64) Offsets {
	ids, led := s.byLeader(partitions)
	responses, _ := AskAll[*kmsg.ListOffsetsResponse](ctx, c, ids, func(id int32) kmsg.Request {
		return request.NewListOffsets(timestampMs, led[id]...)
	})
	offsets := make(Offsets, len(partitions))
	for _, resp := range responses {
		for _, t := range resp.Topics {
			topic := s.Topic(t.Topic)
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					offsets[topic.Partition(p.Partition)] = p.Offset
				}
			}
		}
	}
	return offsets
}

// Starts returns the first offsets of all partitions, which are fetched once per State.
func (c *Client) Starts(ctx context.Context, s *State) Offsets {
	starts, _ := s.starts.get(func() (Offsets, error) { return c.Offsets(ctx, s, s.AllPartitions(), request.Earliest), nil })
	return starts
}

// CountFrom returns the number of offsets between starts and the ends of the topic's partitions. It
// returns -1 if an offset of any partition is unknown.
func (t *Topic) CountFrom(starts Offsets) int64 {
	var count int64
	for _, p := range t.Partitions {
		if p.End < 0 || starts.Of(p) < 0 {
			return -1
		}
		count += max(0, p.End-starts[p])
	}
	return count
}

// CopyLags returns, for each partition, the number of offsets not yet copied to the remote store.
// The result is empty for a topic without tiered storage, and omits partitions whose leader fails
// to respond.
func (c *Client) CopyLags(ctx context.Context, s *State, t *Topic) Offsets {
	lags := Offsets{}
	for p, offset := range c.Offsets(ctx, s, t.Partitions, request.EarliestPendingUpload) {
		if p != nil && offset >= 0 && p.End >= 0 {
			lags[p] = max(p.End-offset, 0)
		}
	}
	return lags
}

// Producers maps each producer id to the partitions that it has written to since the given time.
// Brokers track only idempotent producers, and report them only to users who may read the topic.
func (c *Client) Producers(ctx context.Context, s *State, partitions []*Partition, since time.Time) map[int64][]*Partition {
	ids, led := s.byLeader(partitions)
	responses, _ := AskAll[*kmsg.DescribeProducersResponse](ctx, c, ids, func(id int32) kmsg.Request {
		return request.NewDescribeProducers(led[id]...)
	})
	producers := map[int64][]*Partition{}
	for _, resp := range responses {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				for _, active := range p.ActiveProducers {
					if active.LastTimestamp >= since.UnixMilli() {
						producers[active.ProducerID] = append(producers[active.ProducerID], s.Topic(t.Topic).Partition(p.Partition))
					}
				}
			}
		}
	}
	return producers
}
