package check

import (
	"context"
	"errors"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/owner"
)

// writerPatience is how long brokers that have just started get to become writers.
const writerPatience = 4 * owner.DefaultLease

// challengeOwner fails, or makes checkOwner fail, if the cluster is a copy, whose orphans are the newest segments of the original.
// Silence proves nothing, because the original may be stopped. It is accepted only from brokers that are too old to answer.
func (c *Check) challengeOwner(ctx context.Context) error {
	deadline := time.Now().Add(writerPatience)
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

// checkRolledBack compares the segments if the claim is from before a rollback, because every copy since then has its token.
func (c *Check) checkRolledBack(ctx context.Context) error {
	claim, err := owner.Read(ctx, c.bucket.Store(), c.Prefix)
	if err != nil || !claim.HadWriters() {
		return err
	}
	return c.catalog.CheckNewestSegments(ctx, c.bucket)
}
