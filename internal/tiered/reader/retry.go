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
	// attempts is how often the store is asked before a read fails.
	attempts = 3
	// attemptPause is the pause before the second attempt. It doubles for the third.
	attemptPause = 50 * time.Millisecond

	// A first attempt is given up if it has made no progress for stallTime for each request, plus the time of its bytes at
	// slowestBytesPerSecond. Each further attempt gets twice as long, so that a very slow store is still read.
	stallTime             = 15 * time.Second
	slowestBytesPerSecond = 128 << 10

	// After a failure, reads get its error without a request for minBackoff. That doubles with each failure, up to maxBackoff.
	minBackoff = 250 * time.Millisecond
	maxBackoff = 4 * time.Second

	// maxBadReads is how many offsets of a segment are remembered as bad.
	maxBadReads = 16
)

var errStalled = errors.New("the store does not answer")

// patienceFor returns how long a first attempt may take for a step.
func patienceFor(requests int, bytes int64) time.Duration {
	return time.Duration(requests)*stallTime + time.Duration(bytes/slowestBytesPerSecond)*time.Second
}

// retry calls attempt until it succeeds, at most attempts times. An attempt calls progress after each step.
func retry(ctx context.Context, patience time.Duration, attempt func(ctx context.Context, progress func()) error) error {
	return retryFor(ctx, 0, patience, attempt)
}

// retryFor is retry with further attempts until a period has passed, unless the store says that the copy is lost.
func retryFor(ctx context.Context, period, patience time.Duration, attempt func(ctx context.Context, progress func()) error) error {
	began := time.Now()
	timeouts := backoff.Backoff{First: patience, Max: patience << (attempts - 1)}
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

func attemptWithin(ctx context.Context, patience time.Duration, attempt func(ctx context.Context, progress func()) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(patience, func() { cancel(errStalled) })
	defer watchdog.Stop()
	err := attempt(ctx, func() { watchdog.Reset(patience) })
	if err != nil && context.Cause(ctx) == errStalled {
		return fmt.Errorf("%w: nothing has arrived for %v: %s", errStalled, patience, err.Error())
	}
	return err
}

// failure remembers that something could not be loaded, so that consumers who ask again at once cause no requests. The zero value
// is no failure.
type failure struct {
	err   error
	count int
	until time.Time
}

// current returns the error, unless it is time for another try.
func (f failure) current(now time.Time) error {
	if now.Before(f.until) {
		return f.err
	}
	return nil
}

// again returns the failure after one more try has failed.
func (f failure) again(err error, now time.Time) failure {
	return failure{err: err, count: f.count + 1, until: now.Add(backoff.Doubled(minBackoff, maxBackoff, f.count))}
}

// badRead remembers that the read of an offset has found a bad batch. The bytes are fetched again, up to attempts times. Only then
// does the read fail. Other offsets do not: their batches may be good.
type badRead struct {
	times int
	failure
}

// isUnreadable reports whether an error is about the records themselves, and not about the way to them.
func isUnreadable(err error) bool {
	return errors.Is(err, ErrNoSegment) || errors.Is(err, objstore.ErrNotFound) ||
		errors.Is(err, layout.ErrCorrupt) || errors.Is(err, layout.ErrNoKey)
}
