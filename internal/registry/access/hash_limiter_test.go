package access

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/auth/login"
)

func TestWrongPasswordsAreThrottledAndDoNotDelayOtherClients(t *testing.T) {
	const guesses, cost = 100, 5 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		all := newHashLimiter(1)
		var checked atomic.Int32
		wrong := func() error {
			checked.Add(1)
			<-time.After(cost)
			return login.ErrPassword
		}
		began := time.Now()
		var guessing sync.WaitGroup
		for i := range guesses {
			guessing.Go(func() { _ = all.take(t.Context(), "many names", fmt.Sprint(i), wrong) })
			guessing.Go(func() { _ = all.take(t.Context(), "one name", "admin", wrong) })
		}
		for source, name := range map[string]string{"another source": "admin", "one name": "ann"} {
			synctest.Wait()
			before := checked.Load()
			err := all.take(t.Context(), source, name, func() error { return nil })
			if waited := checked.Load() - before; err != nil || waited > 4 {
				t.Errorf("%s at %q has waited for %d guesses, want at most 4; error: %v", name, source, waited, err)
			}
		}
		guessing.Wait()
		if took, want := time.Since(began), 4*2*guesses*cost; took != want {
			t.Errorf("the guesses took %v, want %v", took, want)
		}
		if len(all.queues) != 0 {
			t.Errorf("%d queues are left, want none", len(all.queues))
		}
	})
}
