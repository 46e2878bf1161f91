package server

import (
	"testing"
	"testing/synctest"
)

func anyOrderQueue() *replyQueue {
	q := queue()
	q.allowAnyOrder()
	return q
}

func TestSlowRequestHoldsUpNoOtherInAnyOrder(t *testing.T) {
	q := anyOrderQueue()
	slow := q.add(false)
	for range 3 * maxPending {
		id := q.add(false)
		if _, full := q.uncork(); full {
			t.Fatal("answered requests count against the limit")
		}
		_, write := q.finish(id, reply("fast"))
		if got, _ := q.all(); !write || got != "fast" {
			t.Fatalf("got %q, and the right to write: %v; want the response at once", got, write)
		}
	}
	if q.allSent() || len(q.slots) > 1 {
		t.Errorf("all sent: %v, a ring of %d; want one pending request, and a ring of 1", q.allSent(), len(q.slots))
	}
	q.finish(slow, reply("slow"))
	if got, _ := q.all(); got != "slow" || !q.allSent() {
		t.Errorf("got %q, want the slow response", got)
	}
}

func TestUnansweredRequestsAreLimitedInAnyOrder(t *testing.T) {
	q := anyOrderQueue()
	var last slotID
	for range maxPending {
		last = q.add(false)
	}
	if _, full := q.uncork(); !full || q.ahead(last) != maxPending-1 {
		t.Errorf("full: %v, %d requests before the last; want full, and %d", full, q.ahead(last), maxPending-1)
	}
}

func TestShutdownAndCloseReachRequestsInAnyOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := anyOrderQueue()
		poll, join := q.add(false), q.add(true)
		q.uncork()
		var asked, drained, closed bool
		q.onEnd(poll, nil, func() { asked = true })
		q.onEnd(join, func() { closed = true }, nil)
		go func() {
			q.drain()
			drained = true
		}()
		synctest.Wait()
		if !asked || drained {
			t.Fatalf("the long poll was told: %v, the shutdown has ended: %v; want it to wait for the response", asked, drained)
		}
		q.finish(poll, reply("poll"))
		q.all()
		synctest.Wait()
		q.close()
		if kept, _ := q.finish(join, reply("join")); !drained || !closed || kept {
			t.Errorf("drained: %v, told of the close: %v, kept a late response: %v", drained, closed, kept)
		}
	})
}

func TestAwaitTurnWaitsOnlyForEarlierRequestsInAnyOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := anyOrderQueue()
		earlier, own, _ := q.add(false), q.add(false), q.add(false)
		q.uncork()
		hasTurn := false
		go func() {
			q.awaitTurn(own)
			hasTurn = true
		}()
		synctest.Wait()
		if hasTurn {
			t.Fatal("awaitTurn has returned before the earlier response")
		}
		q.finish(earlier, reply("1"))
		q.all()
		synctest.Wait()
		if !hasTurn {
			t.Error("awaitTurn waits for a later request")
		}
	})
}
