package server

import (
	"errors"
	"os"
	"time"
)

// Most of a connection's memory is the stack of its reader. So the reader of a quiet connection is
// suspended between requests: it gives up its goroutine, and the poller resumes it on a worker when
// bytes arrive or the connection closes. Suspending costs a few system calls, so the reader of a
// busy connection keeps its goroutine. A reader also keeps its goroutine if the poller cannot watch
// its socket.
const (
	// busyWaits is how many times bytes must arrive without a pause before a connection counts as
	// busy. A client needs fewer round trips to log in and fetch metadata, so a crowd of connecting
	// clients shares a few stacks.
	busyWaits = 8
	// pauseAfter is how long a connection must be silent to stop being busy. It is longer than a
	// typical long poll. The reader notices such a pause after at most twice this time.
	pauseAfter = time.Second
)

// errNoRequest means that no byte of the next request has arrived, so the reader should give up its
// goroutine and let the poller watch the socket.
var errNoRequest = errors.New("no request has arrived")

// pace tracks how often requests arrive, to decide whether a connection is busy. Its times are
// relative to Server.began.
type pace struct {
	waits   int           // how often bytes have arrived since the last pause, up to busyWaits
	arrived time.Duration // when bytes last arrived
	renewAt time.Duration // when to extend the read deadline that detects a pause
}

func (p *pace) isBusy() bool { return p.waits == busyWaits }

func (p *pace) noteArrival(now time.Duration) {
	if !p.isBusy() {
		if now-p.arrived > pauseAfter {
			p.waits = 0
		}
		p.waits++
	}
	p.arrived = now
}

// awaitRequest waits until the first byte of the next request is in memory. It returns errNoRequest
// if the reader should be suspended instead.
//
// errNoRequest results only from a read of the socket. The frame reader and TLS read the socket
// only after they have delivered all buffered data, so no request can be left in a buffer where the
// poller would not see it.
func (c *Conn) awaitRequest() error {
	if c.socket == nil {
		c.clearDeadline()
		return c.frames.Wait()
	}
	if !c.pace.isBusy() {
		c.clearDeadline()
	} else if c.pace.arrived >= c.pace.renewAt {
		c.setReadTimeout(2 * pauseAfter)
		c.pace.renewAt = c.pace.arrived + pauseAfter
	}
	c.socket.setWaiting(c.pace.isBusy())
	err := c.frames.Wait()
	c.socket.setWaiting(true)
	if err == nil || !errors.Is(err, os.ErrDeadlineExceeded) || c.draining.Load() {
		return err
	}
	if c.pace.isBusy() {
		c.pace = pace{}
	}
	return errNoRequest
}

// suspend hands the connection to the poller. If it returns true, another goroutine may already
// have become the reader, so the caller must not touch the reader's fields.
func (c *Conn) suspend() bool {
	c.replies.shrink()
	if c.server.poller.add(c) {
		return true
	}
	// The connection is closed or the system is out of resources, so stop trying to suspend this
	// reader.
	c.socket = nil
	return false
}

// resume continues a suspended reader. The caller has taken the connection from the poller.
func (c *Conn) resume() {
	if !c.server.Do((*resumedReader)(c)) {
		// The server is closed and starts no workers, but Close still waits for this reader to end.
		go c.read()
	}
}

// resumedReader is the [Task] that reads a connection.
type resumedReader Conn

// Run implements [Task].
func (r *resumedReader) Run() { (*Conn)(r).read() }
