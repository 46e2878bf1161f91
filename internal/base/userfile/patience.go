package userfile

import (
	"sync"
	"sync/atomic"
	"time"
)

// Timeout is how long a running server waits for one call on a small file.
const Timeout = 3 * time.Second

var runningServers atomic.Int32

// LimitWaits makes the whole process give up on slow files, until the caller calls end.
func LimitWaits() (end func()) {
	runningServers.Add(1)
	return sync.OnceFunc(func() { runningServers.Add(-1) })
}

// patience says how long a caller waits.
type patience struct {
	limit           time.Duration
	isAlwaysLimited bool // The limit also counts while no server runs.
}

func (p patience) isLimited() bool { return p.isAlwaysLimited || runningServers.Load() > 0 }

// run calls f on a new goroutine, and reports whether f has returned in time. A wait that began
// during a server's start ends too, once that server runs.
func (p patience) run(f func()) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	for {
		select {
		case <-done:
			return true
		case <-time.After(p.limit):
			if p.isLimited() {
				return false
			}
		}
	}
}
