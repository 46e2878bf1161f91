package check

import (
	"context"
	"errors"

	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"

	"github.com/twmb/franz-go/pkg/kerr"
)

// findKept finds the topics that look deleted, but whose remote segments are still needed. Such a
// topic is in the trash, or was restored under a new name.
//
// If the user may not list the trash, findKept normally ignores that error. It returns the error if
// Options.UnknownTopics is set, because that option could delete the segments of these topics.
func (c *Check) findKept(ctx context.Context, cluster *admin.Cluster) error {
	partitions := c.partitions()
	for _, stored := range c.listed.Segments {
		partitions = append(partitions, stored.Partition)
	}
	err := c.client.FindKept(ctx, cluster, partitions)
	for _, p := range partitions {
		if _, isServed := c.logs.names[p.TopicID]; !isServed && !cluster.Has(p) && cluster.Keeps(p) {
			c.logs.doubt[p.Unnamed()] = "its topic is in the trash, or has another name"
		}
	}
	if errors.Is(err, kerr.ClusterAuthorizationFailed) && !c.o.UnknownTopics {
		return nil
	}
	return err
}

// offsets sends ListOffsets for partitions found in the remote store. It uses the current topic
// names, which differ from those in the store if a deleted topic was restored under a new name. The
// keys of the result have only the topic id and partition number.
func (c *Check) offsets(ctx context.Context, partitions []tiered.Partition, timestamp int64) (map[tiered.Partition]int64, error) {
	served := make([]tiered.Partition, len(partitions))
	for i, p := range partitions {
		p.Topic = c.logs.names[p.TopicID]
		served[i] = p
	}
	answers, err := c.client.Offsets(ctx, served, timestamp, leaderTimeout)
	offsets := map[tiered.Partition]int64{}
	for i, p := range partitions {
		if offset, found := answers[served[i]]; found {
			offsets[p.Unnamed()] = offset
		}
	}
	return offsets, err
}
