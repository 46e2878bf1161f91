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
	woken                // there is something to tell, or the session has ended or has a newer request
	downloaded           // remote records are worth another read
	timedOut
	draining // the server shuts down
	closed   // the connection has ended, and needs no response
)

// poll is a long poll. Many events race to end it, and exactly one answers it: enough bytes, a change of leader, the arrival of remote
// records, the deadline, or the end of the connection. A request that waits for the remote tier may go on with another poll.
//
// An event may come while the request's goroutine still registers the poll. The poll then goes on only when that goroutine has called
// start, so whoever answers finds all registrations, and is the only one who changes the Call.
type poll struct {
	call       *Call
	minBytes   int64
	available  atomic.Int64 // the readable bytes of all partitions
	timeout    time.Duration
	idle       bool          // it waits beyond the maximum wait, so every change of its session ends it
	waiters    []partWaiter  // one for each of call.parts; none in a session, which watches the partitions itself
	stopNotify []func() bool // one for each download that it waits for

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
	if c.follower != nil && c.session != nil { // the follower creates a new session on its next connection
		c.service.sessions.drop(c.session.id)
	}
}

// start completes the registration.
func (p *poll) start(timer Timer) {
	p.mu.Lock()
	p.timer = timer
	ended := p.ending != notEnded
	p.mu.Unlock()
	if ended {
		p.resume()
	}
}

// end ends the poll unless it has ended, or is nil.
func (p *poll) end(why endReason) {
	if p == nil {
		return
	}
	goOn := false
	p.mu.Lock()
	if p.ending == notEnded {
		p.ending = why
		goOn = p.timer != nil
	}
	p.mu.Unlock()
	if goOn {
		p.resume()
	}
}

// resume has a worker go on with the request. The caller may be a producer, which must not be delayed.
func (p *poll) resume() {
	p.timer.Stop()
	if !p.call.request.Resume(p) {
		p.call.request.Drop()
	}
}

// Run implements [Task]. It reads the partitions again, and answers unless remote records are still missing.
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

// readAgain reads at the end of a long poll.
func (c *Call) readAgain() readResult {
	if c.session != nil {
		return c.readSession()
	}
	for i := range c.parts {
		if follower := c.parts[i].options.Replica; follower != nil {
			follower.Again = true // the leader must not count the position twice
		}
	}
	return c.read()
}
