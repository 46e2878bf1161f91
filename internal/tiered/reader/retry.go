package reader

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/layout"
)

const (
	// attempts is the number of tries before a read from the remote store fails.
	attempts = 3
	// attemptPause is the pause before the second attempt. It doubles for the third.
	attemptPause = 50 * time.Millisecond

	// The first attempt at a remote read times out after stallTime for each request, plus the time
	// to transfer the bytes at slowestBytesPerSecond. Any progress restarts the timer. The timeout
	// doubles for later attempts, so that a very slow store can still be read.
	stallTime             = 15 * time.Second
	slowestBytesPerSecond = 128 << 10

	// After a failure, reads return the cached error for minBackoff without contacting the store.
	// This time doubles with each failure, up to maxBackoff.
	minBackoff = 250 * time.Millisecond
	maxBackoff = 4 * time.Second

	// maxBadReads is the maximum number of damaged batches that are remembered per segment.
	maxBadReads = 16
)

var errStalled = errors.New("the store does not answer")

// timeoutFor returns the timeout for the first attempt at a read from the remote store. The
// arguments are the number of requests and the number of bytes that the read needs.
func timeoutFor(requests int, bytes int64) time.Duration {
	return time.Duration(requests)*stallTime + time.Duration(bytes/slowestBytesPerSecond)*time.Second
}

// retry calls attempt() until it succeeds, at most three times. An attempt can restart its timeout
// by calling progress().
func retry(ctx context.Context, timeout time.Duration, attempt func(ctx context.Context, progress func()) error) error {
	return retryFor(ctx, 0, timeout, attempt)
}

// retryFor is like retry, but keeps trying until period has elapsed, unless the segment is missing
// or damaged.
func retryFor(ctx context.Context, period, timeout time.Duration, attempt func(ctx context.Context, progress func()) error) error {
	began := time.Now()
	timeouts := backoff.Backoff{First: timeout, Max: timeout << (attempts - 1)}
	again := func(err error) bool {
		isFinal := errors.Is(err, objstore.ErrRefused) || errors.Is(err, objstore.ErrNotFound)
		isLast := timeouts.Failures() >= attempts && (time.Since(began) >= period || layout.IsLost(err))
		return !isFinal && !isLast
	}
	// If ctx ends during a pause, the store's last error is more useful than the error of ctx.
	var last error
	_ = backoff.Retry(ctx, backoff.Backoff{First: attemptPause, Max: attemptPause << (attempts - 1)}, again, func() error {
		last = attemptWithin(ctx, timeouts.Next(), attempt)
		return last
	})
	return last
}

func attemptWithin(ctx context.Context, timeout time.Duration, attempt func(ctx context.Context, progress func()) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(timeout, func() { cancel(errStalled) })
	defer watchdog.Stop()
	err := attempt(ctx, func() { watchdog.Reset(timeout) })
	if err != nil && context.Cause(ctx) == errStalled {
		return fmt.Errorf("%w: nothing has arrived for %v: %s", errStalled, timeout, err.Error())
	}
	return err
}

// failure caches the error of a failed load, so that consumers that retry immediately cause no
// store requests. The zero value means no failure.
type failure struct {
	err   error
	count int
	until time.Time
}

// current returns the cached error, or nil if it is time for another attempt.
func (f failure) current(now time.Time) error {
	if now.Before(f.until) {
		return f.err
	}
	return nil
}

// again records another failed attempt, and returns the updated failure.
func (f failure) again(err error, now time.Time) failure {
	return failure{err: err, count: f.count + 1, until: now.Add(backoff.Doubled(minBackoff, maxBackoff, f.count))}
}

// badRead counts how many times the batch at one offset was downloaded and found damaged. After a
// few downloads, reads of that offset fail. Reads of other offsets in the segment go on, because
// their batches may be intact.
type badRead struct {
	times int
	failure
}

// isUnreadable reports whether err means that records are missing, damaged or cannot be decrypted,
// as opposed to a failed request.
func isUnreadable(err error) bool {
	return errors.Is(err, ErrNoSegment) || errors.Is(err, objstore.ErrNotFound) ||
		errors.Is(err, layout.ErrCorrupt) || errors.Is(err, layout.ErrNoKey)
}
