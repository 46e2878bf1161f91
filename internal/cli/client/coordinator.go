package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/clock"

	"github.com/twmb/franz-go/pkg/kerr"
)

const coordinatorBackoff = 100 * time.Millisecond

// AwaitCoordinator retries ask while the coordinator is being created, is loading or is moving. The
// client library does not wait for the first coordinator of a new cluster. subject is "group" or
// "transactional id", for the error message.
func AwaitCoordinator(ctx context.Context, subject string, ask func() error) error {
	for {
		err := ask()
		if !errors.Is(err, kerr.NotCoordinator) && !errors.Is(err, kerr.CoordinatorLoadInProgress) &&
			!errors.Is(err, kerr.CoordinatorNotAvailable) {
			return err
		}
		if !clock.Sleep(ctx, coordinatorBackoff) {
			return fmt.Errorf("the %s has no coordinator (%v): %w", subject, err, ctx.Err())
		}
	}
}
