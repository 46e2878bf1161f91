package coordinator

import "time"

// alarm wakes the event loop of a coordinator partition at a deadline. Heartbeats postpone
// deadlines thousands of times a second, so postponing does not reset the underlying timer. The
// alarm may therefore ring at the old deadline, which is too early.
type alarm struct {
	clock  Clock
	nowMs  func() int64 // reads the monotonic clock
	ring   func()
	at     int64 // when the alarm rings, on the clock of nowMs; 0 if it is not set
	cancel func()
}

// set makes sure that ring is called at the given time or earlier.
func (a *alarm) set(at int64) {
	now := a.nowMs()
	if a.at != 0 && a.at > now && a.at <= at {
		return
	}
	a.stop()
	a.at = at
	a.cancel = a.clock.AfterFunc(time.Duration(max(0, at-now))*time.Millisecond, a.ring)
}

func (a *alarm) stop() {
	if a.cancel != nil {
		a.cancel()
		a.cancel = nil
	}
	a.at = 0
}
