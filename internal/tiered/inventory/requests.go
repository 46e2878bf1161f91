package inventory

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
)

const (
	tries = 8
	// corruptTries is how often bytes must be wrong before they count as damaged in the store, rather than on their way.
	corruptTries = 3
	firstPause   = 50 * time.Millisecond
)

// Retry repeats a request to the store for some seconds, while its error may pass. Its last error is final, so that the tries of
// nested calls do not multiply.
func Retry(ctx context.Context, request func() error) error {
	pause := firstPause
	corrupt := 0
	for try := 1; ; try++ {
		err := request()
		if errors.Is(err, layout.ErrCorrupt) {
			corrupt++
		}
		if err == nil || isFinal(err) {
			return err
		}
		if try == tries || corrupt == corruptTries {
			return Final(err)
		}
		if !clock.Sleep(ctx, pause) {
			return ctx.Err()
		}
		pause *= 2
	}
}

// Final marks an error after which Retry does not repeat the request.
func Final(err error) error { return finalError{err} }

type finalError struct{ error }

func (e finalError) Unwrap() error { return e.error }

func isFinal(err error) bool {
	return errors.Is(err, objstore.ErrNotFound) || errors.Is(err, objstore.ErrRefused) || errors.Is(err, layout.ErrNoKey) ||
		errors.Is(err, owner.ErrBehind) || errors.As(err, &finalError{})
}

// InParallel calls work for 0 to n-1 on some goroutines. The first error ends it.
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
