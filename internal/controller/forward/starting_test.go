package forward

import (
	"testing"
	"testing/synctest"
	"time"
)

// A controller that has just restarted does not offer its APIs yet. That must not be reported as
// UNSUPPORTED_VERSION, because a broker exits if its registration gets this error.
func TestRequestWaitsForAControllerThatIsStarting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		controller := w.add("c", created(2))
		controller.starting = true
		w.leader.Store(2)
		time.AfterFunc(time.Second, func() {
			w.mu.Lock()
			defer w.mu.Unlock()
			controller.starting = false
		})
		if got := by(t, <-do(w.forwarder(nil), createTopic(7, 20_000))); got != 2 {
			t.Errorf("answered by %d, want 2", got)
		}
	})
}
