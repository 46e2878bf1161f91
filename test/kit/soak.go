package kit

import (
	"fmt"
	"iter"
	"os"
	"strconv"
	"testing"
	"time"
)

// Soak reports whether the test runs as part of `make soak` (GREGOR_SOAK=1). The soak runs the
// packages that call a function of this file.
func Soak() bool { return os.Getenv("GREGOR_SOAK") != "" }

// SoakOnly skips the test unless it runs under `make soak`. Use it for long tests and for tests
// that measure performance.
func SoakOnly(t testing.TB) {
	t.Helper()
	if !Soak() {
		t.Skip("this test is part of `make soak`; GREGOR_SOAK=1 runs it")
	}
}

// Size returns its second argument during `make soak`, and its first otherwise. Use it for a number
// of rounds, records or seeds, or for a duration.
func Size[T any](gate, soak T) T {
	if Soak() {
		return soak
	}
	return gate
}

// Seed returns the seed for a test's random choices: $GREGOR_SEED, or 0, so that ordinary runs are
// repeatable.
func Seed() uint64 {
	text := os.Getenv("GREGOR_SEED")
	if text == "" {
		return 0
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		panic(fmt.Sprintf("GREGOR_SEED=%s is not a whole number", text))
	}
	return seed
}

// Seeds yields the seeds that have found a bug before, and then n seeds from Seed on.
func Seeds(n int, failedBefore ...uint64) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for _, seed := range failedBefore {
			if !yield(seed) {
				return
			}
		}
		first := Seed()
		for i := range uint64(n) {
			if !yield(first + i) {
				return
			}
		}
	}
}

// AtMost fails the test if the measured duration exceeds the limit, but only in `make soak`. Other
// runs just log the duration, because it depends on the machine's load. Inside testing/synctest,
// where times are exact, compare them directly.
func AtMost(t testing.TB, what string, took, limit time.Duration) {
	t.Helper()
	if Soak() && took > limit {
		t.Errorf("%s took %v, want at most %v", what, took, limit)
		return
	}
	t.Logf("%s took %v (the soak allows %v)", what, took.Round(time.Microsecond), limit)
}
