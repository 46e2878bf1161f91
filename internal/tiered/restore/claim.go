package restore

import (
	"context"
	"fmt"
	"strings"

	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/layout"
)

// ClaimOptions say how a cluster takes its prefix over without a restore.
type ClaimOptions struct {
	Execute bool // without it nothing is changed
	Force   bool // the prefix is taken over even if its owner runs
	// OwnTopics is the user's word that the topics which the cluster has in the store go on as they are in the cluster.
	OwnTopics bool
	// GiveUpSegments is the user's word that the store may lose the newer segments of those, and the topics that the cluster has deleted.
	GiveUpSegments bool

	Say func(line string) // is told of each step
}

// Claim makes a cluster the owner of its prefix, and restores nothing. It returns who owned the prefix before.
func Claim(ctx context.Context, client admin.Client, bucket *layout.Bucket, o ClaimOptions) (Ownership, error) {
	cluster, _, err := client.Identify(ctx)
	if err != nil {
		return Ownership{}, err
	}
	p := place{store: bucket.Store(), prefix: bucket.Prefix(), cluster: cluster, say: o.Say}
	before, err := p.ownership(ctx)
	if err != nil {
		return before, err
	}
	if !before.Ours {
		obstacles, err := obstaclesToClaim(ctx, client, bucket, o)
		if err != nil {
			return before, err
		}
		if len(obstacles) > 0 {
			return before, fmt.Errorf("this cluster cannot take the prefix over. %s\n%s", before.Sentence(), strings.Join(obstacles, "\n"))
		}
	}
	if o.Execute {
		_, err = p.takeOver(ctx, o.Force)
	}
	return before, err
}

func obstaclesToClaim(ctx context.Context, client admin.Client, bucket *layout.Bucket, o ClaimOptions) ([]string, error) {
	r, err := newRestorer(ctx, client, bucket, Options{})
	if err != nil {
		return nil, err
	}
	listed, err := r.readStore(ctx)
	if err != nil {
		return nil, err
	}
	left, err := r.findLeftovers(ctx, candidatesOf(r.backup, listed))
	if err != nil {
		return nil, err
	}
	if o.OwnTopics {
		left.used = nil
	}
	if o.GiveUpSegments {
		left.outdated = nil
		left.deleted = nil
	}
	return left.obstacles(), nil
}
