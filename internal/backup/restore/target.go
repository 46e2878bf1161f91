package restore

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/backup/archive"
	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/packed"
)

// target is the cluster into which topics are restored.
type target struct {
	*admin.Cluster
	restores map[string]backupwire.Restore // by topic

	schemasTopic, auditTopic string
}

func readTarget(ctx context.Context, client admin.Client) (*target, error) {
	// The first request is not retried, so that a wrong address or password fails at once.
	cluster, err := client.DescribeAll(ctx)
	if err != nil {
		return nil, err
	}
	t := &target{Cluster: cluster, restores: map[string]backupwire.Restore{}}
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

// labelOf returns the label of a restored topic: its generation, and its origin.
func labelOf(g *archive.Generation, t *archive.Topic) string {
	return g.Entry.Checksum + "/" + originOf(g, t)
}

// originOf identifies a saved topic in all generations.
func originOf(g *archive.Generation, t *archive.Topic) string {
	return packed.Checksum(fmt.Appendf(nil, "%s/%s/%s", g.Entry.Cluster, t.Name, metadata.UUID(t.ID)))
}

// isOriginal reports whether the cluster has the very topic that was saved.
func (c *target) isOriginal(saved *archive.Topic) bool {
	t := c.Topics[saved.Name]
	return t != nil && t.ID == metadata.UUID(saved.ID)
}

// hasRestored reports whether the cluster has a saved topic from any generation.
func (c *target) hasRestored(g *archive.Generation, saved *archive.Topic) bool {
	r := c.restores[saved.Name]
	return r.State == backupwire.Open && strings.HasSuffix(r.Label, "/"+originOf(g, saved))
}
