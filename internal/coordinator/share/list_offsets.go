package share

import (
	"context"
	"slices"
	"sync"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/replica"
)

// ListOffsets looks up the offset for timestamp in every partition of the given topics. The offset
// is -1 if the lookup fails. ListOffsets sends one request to each remote leader, and waits for the
// responses.
func (m *Manager) ListOffsets(ctx context.Context, topics []string, timestamp int64) map[string][]int64 {
	image := m.o.Image()
	offsets := make(map[string][]int64, len(topics))
	byLeader := map[int32][]ident.TopicPartition{}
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
			byLeader[p.Leader] = append(byLeader[p.Leader], ident.TopicPartition{Topic: name, Partition: int32(i)})
		}
	}
	var wg sync.WaitGroup
	for leader, partitions := range byLeader {
		// No lock is needed: a partition has one leader, so the goroutines write different
		// elements.
		wg.Go(func() {
			listed, _ := request.ListOffsets(ctx, m.o.Send.to(leader), request.NewListOffsets(timestamp, partitions...))
			for _, p := range partitions {
				offsets[p.Topic][p.Partition], _ = listed.Of(p)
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
