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

// Keeps reports whether the cluster still has p, even if its topic is in the trash or has a new
// name. These two cases are known only after a call of [Client.FindKept].
func (c *Cluster) Keeps(p tiered.Partition) bool { return c.Has(p) || c.kept[p.TopicID] }

// FindKept checks whether the cluster still has the topics of the given partitions from the remote
// store. It also searches by topic id, because a deleted topic may be in the trash, or may have
// been restored under a new name. Afterwards, [Cluster.Keeps] reports the result.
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
	// List the live topics, then the topics in the trash, and then the live topics again. Even a
	// topic that is deleted or restored between these requests appears in at least one list. If a
	// topic were missed, its remote segments would look unused, and could be deleted.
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

// findByID adds the existing topics among ids to cluster.kept. A topic that the user may not
// describe counts as existing.
func (c Client) findByID(ctx context.Context, cluster *Cluster, ids map[metadata.UUID]bool) error {
	req := request.NewMetadata()
	for id := range ids {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{TopicID: id})
	}
	resp, err := req.RequestWith(ctx, c.To(AnyBroker))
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
