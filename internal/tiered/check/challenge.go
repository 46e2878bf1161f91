package check

import (
	"context"
	"errors"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/owner"
)

// writerTimeout is how long the check waits for newly started brokers to register in the remote
// store. They do so in the object that records which cluster owns the store ([owner.Claim]).
const writerTimeout = 4 * owner.DefaultLease

// challengeOwner makes sure that the checked cluster is not a clone of the cluster that owns the
// remote store. A clone does not know the original's newest segments, so they would be deleted as
// orphans.
//
// It asks the owner's brokers to write a new ownership token. A clone does not have that token, so
// it fails either this call or the next checkOwner.
//
// Getting no answer is an error, because the original cluster may just be stopped. The exception is
// a cluster whose release is too old to answer.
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

// checkRolledBack checks that the cluster is not a clone of the cluster that owns the remote store.
// It is used after a downgrade to a release that does not renew the ownership token. The token then
// proves nothing, because a clone made since the downgrade has it too. Instead, the newest segments
// in the store are compared with the cluster's remote segment metadata.
func (c *Check) checkRolledBack(ctx context.Context) error {
	claim, err := owner.Read(ctx, c.bucket.Store(), c.Prefix)
	if err != nil || !claim.HadWriters() {
		return err
	}
	return c.catalog.CheckNewestSegments(ctx, c.bucket)
}
