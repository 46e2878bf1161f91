package backoff_test

import (
	"context"
	"io"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/backoff"
)

func TestPausesDoubleUpToTheLimitAndStartAgainAfterReset(t *testing.T) {
	b := backoff.Backoff{First: 3, Max: 13}
	for range 2 {
		got := []time.Duration{b.Next(), b.Next(), b.Next(), b.Next(), b.Next()}
		if want := []time.Duration{3, 6, 12, 13, 13}; !slices.Equal(got, want) || b.Failures() != 5 {
			t.Errorf("got %v after %d failures, want %v after 5", got, b.Failures(), want)
		}
		b.Reset()
	}
}

func TestManyFailuresDoNotOverflowThePause(t *testing.T) {
	for _, failures := range []int{34, 63, 64, 1 << 20} {
		if got := backoff.Doubled(time.Second, math.MaxInt64, failures); got != math.MaxInt64 {
			t.Errorf("got %v after %d failures, want the limit", got, failures)
		}
	}
}

func TestJitterFollowsTheRandomnessOfTheCaller(t *testing.T) {
	for random, want := range map[float64]time.Duration{0: 50, 0.5: 100, 0.75: 125} {
		b := backoff.Backoff{First: 100, Max: 100, Jitter: 0.5, Random: func() float64 { return random }}
		if got := b.Next(); got != want {
			t.Errorf("got %v for the random number %v, want %v", got, random, want)
		}
	}
}

func TestRetryEndsWithSuccessAFinalErrorOrTheContext(t *testing.T) {
	for _, c := range []struct {
		third, want error
		took        time.Duration
	}{
		{nil, nil, 3 * time.Second},
		{io.ErrClosedPipe, io.ErrClosedPipe, 3 * time.Second},
		{io.EOF, context.DeadlineExceeded, time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			start := time.Now()
			attempts := 0
			isEOF := func(err error) bool { return err == io.EOF }
			err := backoff.Retry(ctx, backoff.Backoff{First: time.Second, Max: time.Hour}, isEOF, func() error {
				attempts++
				if attempts == 3 {
					return c.third
				}
				return io.EOF
			})
			if err != c.want || time.Since(start) != c.took {
				t.Errorf("got %v after %v, want %v after %v", err, time.Since(start), c.want, c.took)
			}
		})
	}
}
