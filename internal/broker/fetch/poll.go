package fetch

import (
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/storage/log"
)

// endReason says why a long poll has ended.
type endReason uint8

const (
	notEnded   endReason = iota
	woken                // a partition has changed, or the session was closed or has a newer request
	downloaded           // a download of remote records has ended
	timedOut
	draining // the server shuts down
	closed   // the connection has ended, and needs no response
)

// poll is the wait of a Fetch request for records. It ends at the first of these events: enough
// bytes, a change of leader, the arrival of remote records, the deadline, or the end of the
// connection. A request that waits for the remote tier may continue with another poll.
//
// The request's goroutine first subscribes to these events, and then calls poll.start. If an event
// fires in between, the request does not resume until poll.start is called. So the worker that
// resumes the request sees all subscriptions, and has exclusive access to the Call.
type poll struct {
	call      *Call
	minBytes  int64
	available atomic.Int64 // the readable bytes of all partitions
	timeout   time.Duration
	// idle is set if a follower's poll was extended beyond max.wait.ms because nothing had changed.
	// Any change in the session ends such a poll.
	idle bool
	// waiters watches each requested partition for changes. It is empty if the request has a fetch
	// session, because the session watches its partitions itself.
	waiters    []partWaiter
	stopNotify []func() bool // one function per awaited remote download, to stop waiting for it

	mu     sync.Mutex
	ending endReason
	timer  Timer // nil until start
}

// wait starts a long poll.
func (c *Call) wait(timeout time.Duration, minBytes int64, pending []log.Pending) {
	c.request.Release()
	p := &poll{call: c, minBytes: minBytes, timeout: timeout}
	if c.session == nil {
		p.watchParts()
	} else {
		c.releaseParts()
		if !c.session.park(p) {
			p.end(woken)
		}
	}
	for _, download := range pending {
		p.stopNotify = append(p.stopNotify, download.Notify(func() { p.end(downloaded) }))
	}
	c.request.OnEnd(p.connectionClosed, func() { p.end(draining) })
	p.start(c.service.AfterFunc(p.timeout, func() { p.end(timedOut) }))
}

func (p *poll) connectionClosed() {
	p.end(closed)
	c := p.call
	// A follower creates a new fetch session when it reconnects, so drop the old one.
	if c.follower != nil && c.session != nil {
		c.service.sessions.drop(c.session.id)
	}
}

// start is called once the long poll has subscribed to all events that can end it. If one of these
// events has already happened, start resumes the Fetch request.
func (p *poll) start(timer Timer) {
	p.mu.Lock()
	p.timer = timer
	ended := p.ending != notEnded
	p.mu.Unlock()
	if ended {
		p.resume()
	}
}

// end ends the poll for the given reason. It does nothing if p is nil or has already ended.
func (p *poll) end(why endReason) {
	if p == nil {
		return
	}
	goOn := false
	p.mu.Lock()
	if p.ending == notEnded {
		p.ending = why
		// poll.start sets p.timer, and may run before or after this code. Whichever of the two runs
		// second calls resume. Both hold p.mu, so resume is called exactly once.
		goOn = p.timer != nil
	}
	p.mu.Unlock()
	if goOn {
		p.resume()
	}
}

// resume hands the Fetch request to a worker goroutine. The caller may be in the middle of a
// Produce request, which must not be delayed.
func (p *poll) resume() {
	p.timer.Stop()
	if !p.call.request.Resume(p) {
		p.call.request.Drop()
	}
}

// Run implements [Task]. It continues a Fetch request after its long poll: it reads the partitions
// again, and responds. If remote records are still being downloaded, it may wait for them first.
func (p *poll) Run() {
	p.unregister()
	c := p.call
	if p.ending == closed {
		c.request.Drop()
		return
	}
	c.request.AllowBlocking()
	found := c.readAgain()
	if p.ending == timedOut {
		c.waited += p.timeout
	}
	mayGoOn := p.ending == timedOut || p.ending == downloaded
	if mayGoOn && !found.ready && found.awaitsTier() {
		c.waitForTier(&found)
		return
	}
	c.reply(found.answers)
}

func (p *poll) unregister() {
	if s := p.call.session; s != nil {
		s.unpark(p)
	}
	for i := range p.waiters {
		p.waiters[i].Stop()
	}
	for _, stop := range p.stopNotify {
		stop()
	}
}

// readAgain reads the partitions of a request again after its long poll has ended.
func (c *Call) readAgain() readResult {
	if c.session != nil {
		return c.readSession()
	}
	for i := range c.parts {
		if follower := c.parts[i].options.Replica; follower != nil {
			follower.Again = true // the first read has already reported the follower's position
		}
	}
	return c.read()
}
