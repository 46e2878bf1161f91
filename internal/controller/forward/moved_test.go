package forward

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// The active controller changes its address. Requests must be forwarded to the new address, even if
// another controller answers at the old one.
func TestMovedLeaderIsAskedAtItsNewAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.add("old", refusing)
		w.add("new", created(2))
		w.leader.Store(2)
		known := time.Now().Add(time.Second)
		f := New(Options{NodeID: 1, Leader: w.leader.Load, Dial: w.dial, Endpoint: func(int32) (string, bool) {
			if time.Now().Before(known) {
				return "old", true
			}
			return "new", true
		}})
		defer f.Close()
		if got := by(t, <-do(f, createTopic(7, 20_000))); got != 2 {
			t.Errorf("answered by %d, want 2", got)
		}
	})
}

func TestNameOfTheLeaderIsLookedUpAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.add("old", refusing)
		w.add("new", created(2))
		w.leader.Store(2)
		known := time.Now().Add(5 * time.Second)
		dial := func(ctx context.Context, _ string) (net.Conn, error) {
			if time.Now().Before(known) {
				return w.dial(ctx, "old")
			}
			return w.dial(ctx, "new")
		}
		f := New(Options{NodeID: 1, Leader: w.leader.Load, Dial: dial, Endpoint: func(int32) (string, bool) { return "name", true }})
		defer f.Close()
		if got := by(t, <-do(f, createTopic(7, 20_000))); got != 2 {
			t.Errorf("answered by %d, want 2", got)
		}
	})
}

func TestAddressThatLeadsToAnotherClusterIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.add("learned", created(9)).isAnotherNode = true
		w.add("stored", created(2))
		w.leader.Store(2)
		addresses := []string{"learned", "stored"}
		f := New(Options{
			NodeID: 1, Leader: w.leader.Load, Dial: w.dial,
			Endpoint: func(int32) (string, bool) { return addresses[0], true },
			WrongEndpoint: func(id int32, addr string) {
				if id == 2 && addr == "learned" {
					addresses = addresses[1:]
				}
			},
		})
		defer f.Close()
		if got := by(t, <-do(f, createTopic(7, 20_000))); got != 2 {
			t.Errorf("answered by %d, want 2", got)
		}
	})
}
