package drive

import (
	"time"

	"golang.org/x/sys/unix"
)

// sleepUntil sleeps with a precision of a few microseconds. Go's timers can fire a millisecond late
// in an idle process, which is more than the latencies being measured. The caller must be locked to
// its OS thread.
func sleepUntil(t time.Time) {
	for wait := time.Until(t); wait > 0; wait = time.Until(t) {
		ts := unix.NsecToTimespec(int64(wait))
		_ = unix.Nanosleep(&ts, nil) // a signal ends it early
	}
}

// exact turns off timer slack for this thread, so that its sleeps end on time.
func exact() { _ = unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0) }
