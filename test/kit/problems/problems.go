// Package problems checks what a component reports to package health. It is separate from package
// kit, which the tests of package health import.
package problems

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/health"
)

// Want fails the test unless look reports exactly these problems, sorted by kind and subject. Each
// is given as "KIND SUBJECT", or as "KIND SUBJECT: TEXT" with a text that its detail must contain.
// Problems that are still within their grace period are ignored.
func Want(t testing.TB, look func(health.Report), want ...string) {
	t.Helper()
	patience := map[health.Kind]time.Duration{}
	for _, d := range health.Kinds() {
		patience[d.Kind] = d.GracePeriod
	}
	var board health.Board
	board.Watch(look)
	got := slices.DeleteFunc(board.Problems(), func(p health.Problem) bool { return time.Since(p.Since) < patience[p.Kind] })
	matches := func(p health.Problem, want string) bool {
		name, text, _ := strings.Cut(want, ": ")
		return strings.TrimSpace(string(p.Kind)+" "+p.Subject) == name && strings.Contains(p.Detail, text)
	}
	if !slices.EqualFunc(got, want, matches) {
		t.Fatalf("the problems are %v, want %q", got, want)
	}
}
