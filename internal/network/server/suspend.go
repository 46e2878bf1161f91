package server

import (
	"errors"
	"os"
	"time"
)

// Most of a connection's memory is the stack of the goroutine that reads it. So a quiet connection
// is suspended between requests: it gives up that goroutine, and a shared poller watches its
// socket. When bytes arrive or the connection closes, reading resumes on a worker goroutine.
//
// A busy connection is not suspended, because suspending costs a few system calls. Neither is a
// connection whose socket the poller cannot watch.
const (
	// busyWaits is the number of times that data must arrive without a pause before a connection
	// counts as busy. Only a busy connection keeps its goroutine between requests.
	//
	// A client that only logs in and fetches metadata stays below this number. So a flood of new
	// clients needs few goroutines.
	busyWaits = 8
	// pauseAfter is how long a connection must be silent before it no longer counts as busy, and
	// gives up its goroutine. It is longer than a typical long poll. Detecting the silence can take
	// up to twice this time.
	pauseAfter = time.Second
)

// errNoRequest means that no byte of the next request has arrived, so the reader should give up its
// goroutine and let the poller watch the socket.
var errNoRequest = errors.New("no request has arrived")

// pace tracks how often requests arrive, to decide whether a connection is busy. Its times are
// relative to Server.began.
type pace struct {
	// waits is the number of times that data has arrived since the last pause, up to busyWaits.
	waits   int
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

// awaitRequest waits until the first byte of the next request is in memory. If the connection is
// idle, it returns errNoRequest instead. The caller then hands the socket to the poller, which
// watches it for new data.
//
// The poller would miss bytes that this process has already buffered. But after errNoRequest all
// buffers are empty: that error follows a read of the socket, and neither the frame reader nor TLS
// reads the socket while it has buffered data.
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
	// The poller cannot watch the socket, because it is closed or the system is out of resources.
	// From now on, the connection keeps its own goroutine.
	c.socket = nil
	return false
}

// resume gives an idle connection a goroutine again, to read its requests. The caller must have
// removed the connection from the poller.
func (c *Conn) resume() {
	if !c.server.Do((*resumedReader)(c)) {
		// The server is closed and starts no workers, but Close still waits for this reader to end.
		go c.read()
	}
}

// resumedReader is the [Task] that goes back to reading requests from a connection that was idle.
type resumedReader Conn

// Run implements [Task].
func (r *resumedReader) Run() { (*Conn)(r).read() }
