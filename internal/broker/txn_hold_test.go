package broker

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/metadata/backupwire"
)

func TestAHoldEndsByItselfAndIsFollowedByAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h txnHold
		begin := func(token string, want bool, wantWait time.Duration) {
			t.Helper()
			if isHeld, wait := h.begin(token); isHeld != want || wait != wantWait || h.isHeld(token) != want {
				t.Fatalf("hold %s is granted: %v, with the wait %v; want %v and %v", token, isHeld, wait, want, wantWait)
			}
		}
		begin("a", true, 0)
		time.Sleep(time.Second)
		begin("a", true, 0)
		begin("b", false, 9*time.Second)
		h.end("b")
		begin("a", true, 0)
		time.Sleep(backupwire.MaxHold - time.Second)
		synctest.Wait()
		begin("b", false, 9*backupwire.MaxHold)
		time.Sleep(9 * backupwire.MaxHold)
		begin("a", false, 0)
		begin("b", true, 0)
		time.Sleep(time.Millisecond)
		h.end("b")
		begin("c", false, 9*time.Millisecond)
	})
}

func TestHeldRequestsKeepTheirOrder(t *testing.T) {
	var h txnHold
	var passed []int
	h.begin("a")
	h.enqueue(func() {
		passed = append(passed, 1)
		h.enqueue(func() { passed = append(passed, 3) })
	})
	h.enqueue(func() { passed = append(passed, 2) })
	if len(passed) > 0 {
		t.Fatalf("the requests %v are passed on during the hold", passed)
	}
	h.end("a")
	if !slices.Equal(passed, []int{1, 2, 3}) || h.enqueue(nil) {
		t.Errorf("the requests are passed on as %v, want 1 2 3, and no queue afterwards", passed)
	}
}
