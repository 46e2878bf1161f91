package admin

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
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
	case c.tokens[claim.Token.ID]:
		return nil
	}
	err := c.Sync(ctx)
	if err != nil || c.tokens[claim.Token.ID] {
		return err
	}
	return owner.BehindError(bucket.Store(), bucket.Prefix(), claim)
}
