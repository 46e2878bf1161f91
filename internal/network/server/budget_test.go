package server

import (
	"context"
	"testing"

	"gregor/test/kit"
)

// Requests that already hold a part of the memory budget go first. If they waited behind others,
// none of them could finish.
func TestRequestsThatHoldMemoryGoFirst(t *testing.T) {
	b := newBudget(100)
	background := context.Background()
	ctx, cancel := context.WithCancel(background)
	for range 2 {
		if err := b.acquire(background, 45, false); err != nil {
			t.Fatal(err)
		}
	}
	got := make(chan string, 5)
	start := func(name string, ctx context.Context, n int64, begun bool) {
		queued := func() int { b.mu.Lock(); defer b.mu.Unlock(); return len(b.begun) + len(b.notBegun) }
		before := queued()
		go func() {
			if err := b.acquire(ctx, n, begun); err != nil {
				name += " gave up"
			}
			got <- name
		}()
		kit.Until(t, name+" waits", func() bool { return queued() == before+1 || len(got) > 0 })
	}
	next := func(want string) {
		t.Helper()
		if name := <-got; name != want {
			t.Fatalf("%s, want %s", name, want)
		}
	}
	start("large", ctx, 50, false)
	start("small", background, 5, false) // would fit, but others are first in the queue
	start("first that holds some", background, 60, true)
	next("first that holds some") // granted although it exceeds the memory limit
	start("second that holds some", background, 60, true)
	cancel()
	next("large gave up")
	b.release(105)
	// This request already holds memory, so it overtakes "small".
	next("second that holds some")
	if b.used != 105 {
		t.Fatalf("%d in use, want 105", b.used)
	}
	b.release(105)
	next("small")
	start("larger than all", background, 500, false)
	// Once all memory is free, even a request larger than the whole budget is granted.
	b.release(5)
	next("larger than all")
	b.release(500)
	if b.used != 0 {
		t.Fatalf("%d in use", b.used)
	}
}
