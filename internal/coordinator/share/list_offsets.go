package share

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/storage/replica"
)

// ListOffsets returns the offsets for a timestamp of all partitions of some topics, with -1 where no leader has told it. It sends one
// request to each other leader, and blocks.
func (m *Manager) ListOffsets(ctx context.Context, topics []string, timestamp int64) map[string][]int64 {
	return m.ListOffsetsWith(ctx, m.o.Send, topics, timestamp)
}

// ListOffsetsWith is ListOffsets over other connections, where its requests delay no acknowledgements.
func (m *Manager) ListOffsetsWith(ctx context.Context, send SendFunc, topics []string, timestamp int64) map[string][]int64 {
	image := m.o.Image()
	offsets := make(map[string][]int64, len(topics))
	requests := map[int32]*kmsg.ListOffsetsRequest{}
	for _, name := range topics {
		topic := image.Topic(name)
		if topic == nil || offsets[name] != nil {
			continue
		}
		offsets[name] = slices.Repeat([]int64{-1}, len(topic.Partitions))
		for i, p := range topic.Partitions {
			if p.Leader == m.o.NodeID {
				offsets[name][i] = m.localOffset(name, int32(i), timestamp)
				continue
			}
			if requests[p.Leader] == nil {
				requests[p.Leader] = &kmsg.ListOffsetsRequest{ReplicaID: -1}
			}
			askFor(requests[p.Leader], name, int32(i), timestamp)
		}
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for leader, req := range requests {
		wg.Go(func() {
			resp, _ := send.await(ctx, leader, req)
			if answer, ok := resp.(*kmsg.ListOffsetsResponse); ok {
				mu.Lock()
				defer mu.Unlock()
				copyOffsets(offsets, answer)
			}
		})
	}
	wg.Wait()
	return offsets
}

func (m *Manager) localOffset(topic string, partition int32, timestamp int64) int64 {
	p, err := m.o.Replicas.Partition(topic, partition)
	if err != nil {
		return -1
	}
	found, err := p.ListOffset(timestamp, replica.ReadUncommitted, replica.NoEpoch)
	if err != nil {
		return -1
	}
	return found.Offset
}

// askFor adds a partition to a request. The partitions of a topic must follow each other.
func askFor(req *kmsg.ListOffsetsRequest, topic string, partition int32, timestamp int64) {
	if len(req.Topics) == 0 || req.Topics[len(req.Topics)-1].Topic != topic {
		req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: topic})
	}
	last := &req.Topics[len(req.Topics)-1]
	last.Partitions = append(last.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: partition, CurrentLeaderEpoch: -1, Timestamp: timestamp})
}

func copyOffsets(offsets map[string][]int64, resp *kmsg.ListOffsetsResponse) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 && p.Partition >= 0 && int(p.Partition) < len(offsets[t.Topic]) {
				offsets[t.Topic][p.Partition] = p.Offset
			}
		}
	}
}
