// Package backoff computes the pauses between the attempts of an operation that keeps failing.
//
// The pause doubles after each failure, up to a limit. A [Backoff] reads no clock and has no
// randomness of its own, so a state machine can hold a Backoff, and a simulation repeats from its
// seed. A Backoff is not safe for concurrent use.
package backoff

import (
	"context"
	"time"

	"gregor/internal/base/clock"
)

// Backoff counts failures in a row, and returns the pause after each.
type Backoff struct {
	// First is the pause after the first failure, and Max is the longest pause before jitter.
	First, Max time.Duration

	// Jitter is the largest fraction by which a pause is lengthened or shortened, so that clients
	// that failed together do not retry together.
	Jitter float64
	// Random returns a number in [0, 1). Without Random there is no jitter.
	Random func() float64

	failures int
}

// Next counts a failure, and returns the pause before the next attempt.
func (b *Backoff) Next() time.Duration {
	pause := Doubled(b.First, b.Max, b.failures)
	b.failures++
	if b.Random == nil {
		return pause
	}
	return time.Duration(float64(pause) * (1 + b.Jitter*(2*b.Random()-1)))
}

// Wait is like Next, but also sleeps for the pause. It returns false if ctx ends first.
func (b *Backoff) Wait(ctx context.Context) bool { return clock.Sleep(ctx, b.Next()) }

// Failures returns the number of failures since the last Reset.
func (b *Backoff) Failures() int { return b.failures }

// Reset forgets the failures, so that the next pause is First again.
func (b *Backoff) Reset() { b.failures = 0 }

// Doubled returns first, doubled n times, but at most limit. It does not overflow. Doubled is for
// callers that count their failures themselves, or that measure time in ticks or milliseconds.
func Doubled[T ~int | ~int64](first, limit T, n int) T {
	if first > limit>>n {
		return limit
	}
	return first << n
}

// Retry repeats an attempt, with pauses, until it succeeds or again(err) is false. It returns the
// result of the last attempt, or the error of ctx if ctx ends during a pause.
func Retry(ctx context.Context, pauses Backoff, again func(error) bool, attempt func() error) error {
	for {
		err := attempt()
		if err == nil || !again(err) {
			return err
		}
		if !pauses.Wait(ctx) {
			return ctx.Err()
		}
	}
}
