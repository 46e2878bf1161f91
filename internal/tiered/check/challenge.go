package check

import (
	"context"
	"errors"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/owner"
)

// writerTimeout is how long the check waits for newly started brokers to be listed as writers in
// the store's ownership object (see [owner.Claim]).
const writerTimeout = 4 * owner.DefaultLease

// challengeOwner guards against deleting segments on behalf of a clone of the cluster that owns the
// store. To a clone, the newest segments of the original look like orphans.
//
// It asks the owner's brokers to write a new ownership token, which a clone lacks, so that either
// this call or the next checkOwner fails for a clone. A missing answer proves nothing, since the
// original may be stopped, and is accepted only if the brokers' release is too old to answer.
func (c *Check) challengeOwner(ctx context.Context) error {
	deadline := time.Now().Add(writerTimeout)
	for {
		answer, err := inventory.RetryValue(ctx, func() (owner.Answer, error) {
			return owner.Challenge(ctx, c.bucket.Store(), c.Prefix)
		})
		switch {
		case err != nil || answer == owner.Moved:
			return err
		case answer == owner.Stuck:
			return owner.ErrStuck
		case c.client.AreOlder(ctx, c.cluster.Brokers):
			return c.checkRolledBack(ctx)
		case time.Now().After(deadline) || !clock.Sleep(ctx, time.Second/4):
			return errors.Join(owner.ErrSilent, ctx.Err())
		}
	}
}

// checkRolledBack detects a clone if the cluster was downgraded to a release that writes no
// ownership tokens. Every clone made since the downgrade has the last token too, so checkRolledBack
// compares the newest segments in the store with the catalog instead.
func (c *Check) checkRolledBack(ctx context.Context) error {
	claim, err := owner.Read(ctx, c.bucket.Store(), c.Prefix)
	if err != nil || !claim.HadWriters() {
		return err
	}
	return c.catalog.CheckNewestSegments(ctx, c.bucket)
}
