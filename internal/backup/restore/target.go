package restore

import (
	"context"
	"errors"
	"fmt"

	"gregor/internal/backup/archive"
	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/admin"
)

// targetCluster is the cluster into which topics are restored.
type targetCluster struct {
	*admin.Cluster
	restores map[string]backupwire.Restore // by topic

	schemasTopic, auditTopic string
}

func readTarget(ctx context.Context, client admin.Client) (*targetCluster, error) {
	// The first request is not retried, so that a wrong address or password fails at once.
	cluster, err := client.DescribeAll(ctx)
	if err != nil {
		return nil, err
	}
	t := &targetCluster{Cluster: cluster, restores: map[string]backupwire.Restore{}}
	err = request.Retry(ctx, admin.RetryTimeout, func() error {
		restores, err := backupwire.Restores(ctx, client.To(admin.AnyBroker))
		for _, r := range restores {
			t.restores[r.Topic] = r
		}
		return admin.ExplainDenial(err, "Alter on the cluster")
	})
	if errors.Is(err, backupwire.ErrUnsupported) {
		return nil, fmt.Errorf("%w. Only gregor can take records with their old offsets, so restore into a cluster of this release", err)
	}
	return t, err
}

// isOriginal reports whether the cluster has the very topic that was saved.
func (c *targetCluster) isOriginal(saved *archive.Topic) bool {
	t := c.Topics[saved.Name]
	return t != nil && t.ID == metadata.UUID(saved.ID)
}

// hasRestored reports whether the cluster has a saved topic from any generation.
func (c *targetCluster) hasRestored(g *archive.Generation, saved *archive.Topic) bool {
	r := c.restores[saved.Name]
	return r.State == backupwire.Open && archive.TopicOfLabel(r.Label) == archive.TopicOfLabel(g.Label(saved))
}
