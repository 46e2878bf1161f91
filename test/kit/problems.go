package kit

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/health"
)

// ExpectProblems calls the look function, a health check, and verifies that it reports exactly the
// wanted problems. Problems that have only just begun count too. Each problem is written as "KIND"
// or "KIND SUBJECT".
func ExpectProblems(t testing.TB, look func(health.Report), want ...string) {
	t.Helper()
	if err := compareProblems(look, want); err != nil {
		t.Error(err)
	}
}

// AwaitProblems waits until ExpectProblems would pass.
func AwaitProblems(t testing.TB, look func(health.Report), want ...string) {
	t.Helper()
	Eventually(t, func() error { return compareProblems(look, want) })
}

func compareProblems(look func(health.Report), want []string) error {
	var got, details []string
	look(func(p health.Problem) {
		got = append(got, strings.TrimSpace(string(p.Kind)+" "+p.Subject))
		details = append(details, p.Detail)
	})
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		return fmt.Errorf("got the problems %q with the details %q, want %q", got, details, want)
	}
	return nil
}
