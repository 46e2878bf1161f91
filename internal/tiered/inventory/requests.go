package inventory

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
)

const (
	tries = 8
	// corruptTries is how many attempts must return corrupt data before the object counts as
	// damaged. A single failure may be corruption in transit.
	corruptTries = 3
	firstPause   = 50 * time.Millisecond
)

// Retry retries a store request for a few seconds while its error is transient. When it gives up,
// it marks the error as [Final], so that nested calls do not multiply the attempts.
func Retry(ctx context.Context, request func() error) error {
	var attempts, corrupt int
	pauses := backoff.Backoff{First: firstPause, Max: firstPause << tries}
	return backoff.Retry(ctx, pauses, func(err error) bool { return !isFinal(err) }, func() error {
		attempts++
		err := request()
		if errors.Is(err, layout.ErrCorrupt) {
			corrupt++
		}
		if err != nil && (attempts == tries || corrupt == corruptTries) {
			return Final(err)
		}
		return err
	})
}

// RetryValue is like Retry, but also returns the result of the last attempt.
func RetryValue[T any](ctx context.Context, request func() (T, error)) (result T, err error) {
	err = Retry(ctx, func() (err error) {
		result, err = request()
		return err
	})
	return result, err
}

// ReadManifest is like [layout.Bucket.Manifest], but retries failed requests.
func ReadManifest(ctx context.Context, bucket *layout.Bucket, s tiered.Segment) (*layout.Manifest, error) {
	return RetryValue(ctx, func() (*layout.Manifest, error) { return bucket.Manifest(ctx, s) })
}

// Final marks err as permanent, so that [Retry] does not retry the request.
func Final(err error) error { return finalError{err} }

type finalError struct{ error }

func (e finalError) Unwrap() error { return e.error }

func isFinal(err error) bool {
	return errors.Is(err, objstore.ErrNotFound) || errors.Is(err, objstore.ErrRefused) || errors.Is(err, layout.ErrNoKey) ||
		errors.Is(err, owner.ErrBehind) || errors.As(err, &finalError{})
}

// InParallel calls work for each i in [0, n), on a limited number of goroutines. The first error
// cancels the remaining work, and is returned.
func InParallel(ctx context.Context, n, goroutines int, work func(ctx context.Context, i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var next atomic.Int64
	var running sync.WaitGroup
	for range min(n, goroutines) {
		running.Go(func() {
			for ctx.Err() == nil {
				i := int(next.Add(1) - 1)
				if i >= n {
					return
				}
				err := work(ctx, i)
				if err != nil {
					cancel(err)
				}
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}
