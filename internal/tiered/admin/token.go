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

// NewToken writes a token, and returns when it is committed.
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

// CheckClaim returns nil if a claim names the cluster, and the catalog is not behind it. A copy that was taken a moment ago passes
// too, unless [owner.Challenge] has returned since. Errors: those for which [owner.IsRefusal] holds, and failures.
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

// CheckNewestSegments returns [owner.ErrBehind] if the store has gone on after the last segments of the catalog.
func (c *Catalog) CheckNewestSegments(ctx context.Context, bucket *layout.Bucket) error {
	return owner.CheckNewestSegments(ctx, bucket, c.Views(), func(ctx context.Context, p tiered.Partition) (catalog.View, error) {
		err := c.Sync(ctx)
		return c.View(p), err
	})
}

// AreOlder reports whether each of some brokers shows that it is too old to move the token. The trash came with the same release.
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
