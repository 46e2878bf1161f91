package run

import (
	"cmp"
	"context"
	"slices"

	"gregor/internal/balance/plan"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Look returns the cluster with all its topics. It changes nothing.
func Look(ctx context.Context, client Client) (*plan.Cluster, error) {
	meta, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client(AnyBroker))
	if err != nil {
		return nil, err
	}
	c := &plan.Cluster{}
	known := map[int32]bool{}
	for _, b := range meta.Brokers {
		known[b.NodeID] = true
		c.Brokers = append(c.Brokers, plan.Broker{ID: b.NodeID})
	}
	for _, t := range meta.Topics {
		topic := plan.Topic{Name: *t.Topic, ID: t.TopicID, MinISR: 1, Partitions: make([]plan.Partition, len(t.Partitions))}
		for _, p := range t.Partitions {
			partition := plan.Partition{Leader: p.Leader}
			for _, id := range p.Replicas {
				partition.Replicas = append(partition.Replicas, plan.Replica{Broker: id, Dir: plan.Unknown, InSync: slices.Contains(p.ISR, id)})
				if !known[id] {
					known[id] = true
					c.Brokers = append(c.Brokers, plan.Broker{ID: id, Down: true})
				}
			}
			topic.Partitions[p.Partition] = partition
		}
		c.Topics = append(c.Topics, topic)
	}
	slices.SortFunc(c.Brokers, func(a, b plan.Broker) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortFunc(c.Topics, func(a, b plan.Topic) int { return cmp.Compare(a.Name, b.Name) })
	return c, nil
}
