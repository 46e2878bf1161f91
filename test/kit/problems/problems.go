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

// Want calls a component's health check, and fails the test unless it reports exactly the expected
// problems. Problems that are still within their grace period are ignored.
//
// List the expected problems sorted by kind and subject. Write each as "KIND SUBJECT", or as "KIND
// SUBJECT: TEXT" if the problem's detail must contain TEXT.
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
