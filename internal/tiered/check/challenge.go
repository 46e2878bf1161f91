package check

import (
	"context"
	"errors"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/owner"
)

// writerTimeout is how long the check waits for newly started brokers to appear as writers in the
// claim.
const writerTimeout = 4 * owner.DefaultLease

// challengeOwner makes the brokers that own the prefix replace their token. If this cluster is a
// clone, either challengeOwner or the next checkOwner fails. This matters because the newest
// segments of the original look like orphans to a clone. A missing answer proves nothing, since the
// original may be stopped, and is accepted only if the brokers are too old to answer.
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

// checkRolledBack handles a cluster that was downgraded to a release without tokens. Every clone
// made since the downgrade contains the claim's token, so it compares the newest segments instead.
func (c *Check) checkRolledBack(ctx context.Context) error {
	claim, err := owner.Read(ctx, c.bucket.Store(), c.Prefix)
	if err != nil || !claim.HadWriters() {
		return err
	}
	return c.catalog.CheckNewestSegments(ctx, c.bucket)
}
