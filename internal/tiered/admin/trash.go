package admin

import (
	"context"
	"errors"

	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Keeps is Has, but also true for a topic that [Client.FindKept] has found.
func (c *Cluster) Keeps(p tiered.Partition) bool { return c.Has(p) || c.kept[p.TopicID] }

// FindKept looks for the topics of partitions that a cluster does not have under their names in the store. They may be in the trash, or
// have come back from it under another name.
func (c Client) FindKept(ctx context.Context, cluster *Cluster, partitions []tiered.Partition) error {
	cluster.kept = map[metadata.UUID]bool{}
	unknown := map[metadata.UUID]bool{}
	for _, p := range partitions {
		if !cluster.Has(p) {
			unknown[p.TopicID] = true
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	// A topic that is deleted or restored between two of these questions is in the answer to a third.
	err := c.findByID(ctx, cluster, unknown)
	if err != nil {
		return err
	}
	listing, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	trashed, err := trash.List(listing, c(AnyBroker))
	if err != nil && !errors.Is(err, trash.ErrUnsupported) {
		return err
	}
	for _, t := range trashed {
		cluster.kept[t.ID] = true
	}
	return c.findByID(ctx, cluster, unknown)
}

// findByID also counts a topic that the user may not see.
func (c Client) findByID(ctx context.Context, cluster *Cluster, ids map[metadata.UUID]bool) error {
	req := request.NewMetadata()
	for id := range ids {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{TopicID: id})
	}
	resp, err := req.RequestWith(ctx, c.to(AnyBroker))
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		if t.ErrorCode != kerr.UnknownTopicID.Code {
			cluster.kept[t.TopicID] = true
		}
	}
	return nil
}
