package kit

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Patience is the timeout for anything that a test waits for. Its only purpose is to end a test
// that hangs, so it is far longer than anything takes on a busy machine.
const Patience = 60 * time.Second

// The pause between attempts starts short, which suits checks in memory, and grows, which suits
// checks that start a process.
const (
	firstPause   = time.Millisecond
	longestPause = 25 * time.Millisecond
)

// Context returns a context that ends with the test, or after [Patience].
func Context(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	t.Cleanup(cancel)
	return ctx
}

// Poll repeats try until it succeeds, and returns its last error if the time is up first. Unlike
// the other functions here it may be called from any goroutine.
func Poll(within time.Duration, try func() error) error {
	deadline := time.Now().Add(within)
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		err := try()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(pause)
	}
}

// Eventually repeats try until it succeeds. After [Patience], it fails the test with the last
// error.
func Eventually(t testing.TB, try func() error) {
	t.Helper()
	if err := Poll(Patience, try); err != nil {
		t.Fatalf("still after %v: %v", Patience, err)
	}
}

var errNotYet = errors.New("not yet")

// Until polls a condition until it is true. On a timeout, it fails the test with a message that
// includes the what argument.
func Until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	err := Poll(Patience, func() error {
		if !holds() {
			return errNotYet
		}
		return nil
	})
	if err != nil {
		t.Fatalf("waited %v in vain until %s", Patience, what)
	}
}

// Retry is like Eventually, but retries only the errors that Kafka calls retriable, such as
// COORDINATOR_LOAD_IN_PROGRESS. Any other error fails the test at once.
func Retry(t testing.TB, try func() error) {
	t.Helper()
	var before error
	Eventually(t, func() error {
		err := try()
		if err != nil && !kerr.IsRetriable(err) {
			t.Fatalf("%v (before: %v)", err, before)
		}
		before = err
		return err
	})
}

// Receive returns the next value of a channel. On a timeout, it fails the test with a message that
// includes the what argument.
func Receive[T any](t testing.TB, what string, from <-chan T) T {
	t.Helper()
	timeout := time.NewTimer(Patience)
	defer timeout.Stop()
	select {
	case value := <-from:
		return value
	case <-timeout.C:
		t.Fatalf("waited %v in vain for %s", Patience, what)
		panic("unreachable")
	}
}
