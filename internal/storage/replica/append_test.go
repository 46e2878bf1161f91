package replica

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestAppendAndWaitEndsWithTheCommitOrTheContextAndLeavesNoWaiter(t *testing.T) {
	for _, c := range []struct {
		name  string
		event func(*world)
		want  error
	}{
		{"the follower fetches", (*world).settle, nil},
		{"another broker is elected", func(w *world) { w.publish(elect("t", 2)) }, ErrNotLeader},
		{"the context ends", func(*world) {}, context.DeadlineExceeded},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 1, 2)
				w.topic("t", 1, 2)
				p := w.partition(1, "t")
				ld := p.role.Load().leader
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				result := make(chan error)
				go func() { result <- p.AppendAndWait(ctx, batch("a")) }()
				synctest.Wait()
				c.event(w)
				wantErr(t, "AppendAndWait", <-result, c.want)
				if n := ld.acks.len(); n != 0 {
					t.Errorf("%d waiters are still queued, want 0", n)
				}
			})
		})
	}
}
