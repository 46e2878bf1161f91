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

// NewToken appends a record with a random id to __remote_log_metadata, and waits until it is
// committed. This record, the token, distinguishes the cluster from any clone that was made before
// the call.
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

// CheckClaim verifies that this cluster owns its prefix in the remote store. The claim argument is
// the content of gregor/owner.json, which names a cluster id and a record in __remote_log_metadata.
// The id must be this cluster's, and the record must exist here.
//
// A clone that was made after that record was written passes the check too. To exclude it, first
// call [owner.Challenge], which makes gregor/owner.json name a new record. [owner.IsRefusal]
// reports whether an error means "not the owner" rather than a failed request.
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

// CheckNewestSegments returns [owner.ErrBehind] if the remote store has segments that come after
// the last ones recorded in __remote_log_metadata.
func (c *Catalog) CheckNewestSegments(ctx context.Context, bucket *layout.Bucket) error {
	return owner.CheckNewestSegments(ctx, bucket, c.Views(), func(ctx context.Context, p tiered.Partition) (catalog.View, error) {
		err := c.Sync(ctx)
		return c.View(p), err
	})
}

// AreOlder reports whether all the given brokers run a release that cannot write a [catalog.Token],
// the record that proves ownership of the remote store. Such releases also lack the trash for
// deleted topics, so AreOlder tests for that.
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
