package telemetry

import (
	"slices"
	"testing"

	"gregor/internal/base/pattern"
	"gregor/internal/protocol/ident"
)

func TestPatternsAreMatchedOnceAndWithoutTheLock(t *testing.T) {
	r := subscribed(t, &Receiver{}, map[string]string{"metrics": "a", "match": "client_id=app.*"})
	program := r.subscriptions[0].match["client_id"]
	matched := 0
	r.subscriptions[0].match["client_id"] = func() *pattern.Program {
		if !r.mu.TryLock() {
			t.Fatal("a pattern is matched while all other clients wait")
		}
		r.mu.Unlock()
		matched++
		return program()
	}
	c := Client{Instance: ident.NewUUID(), ID: "app-1"}
	r.Subscriptions(c, 100, 0)
	r.Subscriptions(c, 100, 1)
	if matched != 1 {
		t.Errorf("two requests have matched the pattern %d times, want once", matched)
	}
	subscribed(t, r, map[string]string{"metrics": "b", "match": "client_id=app-1"})
	if got := r.Subscriptions(c, 100, 2).RequestedMetrics; !slices.Equal(got, []string{"b"}) {
		t.Errorf("after a change the client is asked for %v, want b", got)
	}
}
