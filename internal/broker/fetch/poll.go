package fetch

import "sync"

// ending says why a long poll has ended.
type ending uint8

const (
	notEnded   ending = iota
	woken             // there is something to tell
	downloaded        // remote records are worth another read
	timedOut
	draining   // the server shuts down
	closed     // the connection has ended, and needs no response
	superseded // the next request of the follower's session has arrived
)

// poll is what the long polls of clients and of followers share: many events race to end one, and exactly one answers it.
//
// An event may come while the request's goroutine still registers the poll. The poll then goes on only when that goroutine has called
// start, so whoever answers finds all registrations, and is the only one who uses the Call.
type poll struct {
	mu     sync.Mutex
	ending ending
	timer  Timer // nil until start
}

// start completes the registration. It reports whether the poll has ended meanwhile; then the caller must go on with it.
func (p *poll) start(timer Timer) (goOn bool) {
	p.mu.Lock()
	p.timer = timer
	goOn = p.ending != notEnded
	p.mu.Unlock()
	if goOn {
		timer.Stop()
	}
	return goOn
}

// finish ends the poll unless it has ended. It reports whether the caller must go on with it.
func (p *poll) finish(why ending) (goOn bool) {
	p.mu.Lock()
	if p.ending == notEnded {
		p.ending = why
		goOn = p.timer != nil
	}
	p.mu.Unlock()
	if goOn {
		p.timer.Stop()
	}
	return goOn
}

// resume has a worker go on with a request. The caller may be a producer, which must not be delayed.
func (c *Call) resume(t Task) {
	if !c.request.Resume(t) {
		c.request.Drop()
	}
}
