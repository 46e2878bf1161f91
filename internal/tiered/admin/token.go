package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/metadata/trash"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
)

// NewToken appends a new ownership token to the catalog, and returns once the token is committed.
func (c *Catalog) NewToken(ctx context.Context) (catalog.Token, error) {
	token := catalog.Token{ID: ident.NewUUID()}
	home := c.partitions[token.Partition]
	nowMs := time.Now().UnixMilli()
	value, err := catalog.EncodeToken(catalog.TokenPartition(home.Index, int32(len(c.partitions))), token.ID, toolBroker, nowMs)
	if err != nil {
		return catalog.Token{}, err
	}
	builder := record.NewBuilder(record.BuilderOptions{})
	builder.Append(nowMs, nil, value)
	token.Offset, err = c.client.produce(ctx, home, builder.Build())
	if err != nil {
		return catalog.Token{}, fmt.Errorf("cannot write to %s: %w", home, err)
	}
	return token, nil
}

// CheckClaim verifies that this cluster owns the store's prefix. It returns nil if claim, the
// ownership object in the store, names this cluster, and the catalog is at least as new as the
// claim. A very recent clone of the owner also passes, unless [owner.Challenge] has replaced the
// ownership token since the cloning. [owner.IsRefusal] distinguishes a refusal from a failed
// request.
func (c *Catalog) CheckClaim(ctx context.Context, bucket *layout.Bucket, claim owner.Claim) error {
	switch {
	case claim.Free():
		return fmt.Errorf("%w: %s has no %s", owner.ErrNotYet, bucket.Store(), bucket.Prefix()+owner.ClaimName)
	case claim.Cluster != c.Cluster:
		return owner.NotOwnedError(bucket.Store(), bucket.Prefix(), claim)
	case claim.Token.IsZero():
		return c.CheckNewestSegments(ctx, bucket)
	case c.tokens[claim.Token.ID]:
		return nil
	}
	err := c.Sync(ctx)
	if err != nil || c.tokens[claim.Token.ID] {
		return err
	}
	return owner.BehindError(bucket.Store(), bucket.Prefix(), claim)
}

// CheckNewestSegments returns [owner.ErrBehind] if the store contains segments that follow the last
// segments in the catalog.
func (c *Catalog) CheckNewestSegments(ctx context.Context, bucket *layout.Bucket) error {
	return owner.CheckNewestSegments(ctx, bucket, c.Views(), func(ctx context.Context, p tiered.Partition) (catalog.View, error) {
		err := c.Sync(ctx)
		return c.View(p), err
	})
}

// AreOlder reports whether all the given brokers run a release that predates ownership tokens (see
// [catalog.Token]). It tests whether they support the trash for deleted topics, which was added in
// the same release.
func (c Client) AreOlder(ctx context.Context, brokers []int32) bool {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for _, id := range brokers {
		if _, err := trash.List(ctx, c(id)); !errors.Is(err, trash.ErrUnsupported) {
			return false
		}
	}
	return len(brokers) > 0
}
