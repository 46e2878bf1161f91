package validate

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func answeredRounds(t *testing.T) (*rounds, chan<- error) {
	answers := make(chan error)
	r := newRounds(func(ctx context.Context) error {
		select {
		case err := <-answers:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	t.Cleanup(r.close)
	return r, answers
}

func startWaiting(t *testing.T, r *rounds, callers int) <-chan error {
	results := make(chan error, callers)
	for range callers {
		go func() { results <- r.await(t.Context()) }()
	}
	synctest.Wait()
	return results
}

func TestCallersShareARoundThatBeginsAfterThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, answers := answeredRounds(t)
		first := startWaiting(t, r, 1)
		later := startWaiting(t, r, 50)
		for _, want := range []int{0, 50} {
			answers <- nil
			synctest.Wait()
			if len(first) != 1 || len(later) != want {
				t.Fatalf("%d and %d callers have returned, want 1 and %d", len(first), len(later), want)
			}
		}
	})
}

func TestNobodyWaitsInAnOutageWhichEndsByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, answers := answeredRounds(t)
		if err := r.await(t.Context()); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v, want a timeout", err)
		}
		if results := startWaiting(t, r, 1); len(results) == 0 || <-results == nil {
			t.Fatal("the next caller has not failed at once")
		}
		answers <- nil
		synctest.Wait()
		results := startWaiting(t, r, 1)
		answers <- nil
		if err := <-results; err != nil {
			t.Fatalf("after the outage: %v", err)
		}
	})
}

func TestRoundsArePaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int32
		r := newRounds(func(context.Context) error {
			asked.Add(1)
			return nil
		})
		defer r.close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second-1)
		defer cancel()
		for r.await(ctx) == nil {
			if asked.Load() > 100 {
				t.Fatal("more than 100 rounds in a simulated second")
			}
		}
	})
}
