package check

import (
	"context"
	"errors"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/owner"
)

// writerTimeout is how long the check waits for newly started brokers to register as writers of the
// remote store. A broker registers in the store's ownership object ([owner.Claim]).
const writerTimeout = 4 * owner.DefaultLease

// challengeOwner verifies that the checked cluster owns the remote store, and is not a clone that
// runs on copies of the owner's disks. A clone does not know the owner's newest segments, so the
// check would delete them as orphans.
//
// It writes a request into the store. The owner's brokers respond by appending a random record to
// their __remote_log_metadata. A clone lacks that record, so either this call or the next
// checkOwner fails.
//
// If no broker responds, challengeOwner fails, because the real owner may just be stopped.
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
		case time.Now().After(deadline) || !clock.Sleep(ctx, time.Second/4):
			return errors.Join(owner.ErrSilent, ctx.Err())
		}
	}
}
