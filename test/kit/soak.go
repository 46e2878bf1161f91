package kit

import (
	"fmt"
	"iter"
	"os"
	"strconv"
	"testing"
	"time"
)

// Soak tells whether the test is part of `make soak` (GREGOR_SOAK=1). The soak finds the packages to run by their calls of the
// functions in this file.
func Soak() bool { return os.Getenv("GREGOR_SOAK") != "" }

// SoakOnly skips a test that is long or that measures, unless it is part of the soak.
func SoakOnly(t testing.TB) {
	t.Helper()
	if !Soak() {
		t.Skip("this test is part of `make soak`; GREGOR_SOAK=1 runs it")
	}
}

// Size chooses between the size of a test in the gate and in the soak: a number of rounds, records or seeds, or a duration.
func Size[T any](gate, soak T) T {
	if Soak() {
		return soak
	}
	return gate
}

// Seed is where a test's random choices begin: $GREGOR_SEED, or 0. So the gate always makes the same choices.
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

// AtMost checks in the soak that something took no longer than a limit. The gate only logs the time, because there it depends
// on what else the machine does. Inside testing/synctest, where times are exact, compare them directly.
func AtMost(t testing.TB, what string, took, limit time.Duration) {
	t.Helper()
	if Soak() && took > limit {
		t.Errorf("%s took %v, want at most %v", what, took, limit)
		return
	}
	t.Logf("%s took %v (the soak allows %v)", what, took.Round(time.Microsecond), limit)
}
