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

// NewToken appends a token, which is a record with a random id, to __remote_log_metadata, and waits
// until it is committed. A clone of the cluster that was made earlier lacks the token, and so can
// be told from the original.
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
// the content of the object gregor/owner.json, which contains a cluster id and the id of a record
// in __remote_log_metadata. This cluster must have both the cluster id and the record.
//
// A very recent clone of the owner has both too, and so passes the check. To exclude clones, first
// call [owner.Challenge], after which gregor/owner.json refers to a new record. Use
// [owner.IsRefusal] to tell "not the owner" from a failed request.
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

// AreOlder reports whether all the given brokers run a release too old to write the records that
// prove ownership of the remote store ([catalog.Token]). It finds out by asking them to list their
// trash of deleted topics, because both features came in the same release.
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
