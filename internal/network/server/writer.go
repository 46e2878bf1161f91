package server

import (
	"errors"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"
)

// One socket write sends at most maxReplies buffers, and about maxReplyBytes. Records that are
// sent directly from files do not count towards the size.
const (
	maxReplies    = 16
	maxReplyBytes = 256 << 10
)

// write sends the finished responses in request order, with as few system calls as possible. It
// returns when no response is ready, and may block until the client reads. Only one goroutine may
// write at a time, so the caller must have been granted that right by c.replies.
func (c *Conn) write() {
	var some [maxReplies]outgoing
	for {
		batch, ok := c.replies.take(some[:0], maxReplyBytes)
		if !ok {
			return
		}
		var began time.Duration
		c.writes++
		if c.writes%sampleEvery == 1 {
			began = time.Since(c.server.began)
		}
		err := c.out.replies(batch)
		c.server.recordStage(&c.server.stats.Send, began)
		for i := range batch {
			batch[i].free(&c.server.pool)
		}
		if err != nil {
			c.sendFailed(err)
			continue
		}
		c.touch()
	}
}

// Run implements [Task].
func (c *Conn) Run() { c.write() }

func (c *Conn) sendFailed(err error) {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.server.log.Warn("closing connection: the client does not read its responses", "address", c.net.RemoteAddr().String(),
			"listener", c.listener, "timeout", c.server.limits.Load().idle.String())
		c.close("client does not read")
		return
	}
	if !isClosed(err) {
		c.server.log.Warn("closing connection: cannot write a response",
			"address", c.net.RemoteAddr().String(), "listener", c.listener, "error", err.Error())
	}
	c.close("write failed")
}

// progressConn is a connection whose writes fail only if the client reads nothing for the whole
// timeout. A slow client that keeps making progress is served for as long as it needs. Where
// possible, a deadline is set only if the socket does not accept all bytes at once.
type progressConn struct {
	net.Conn
	timeout func() time.Duration
	raw     syscall.RawConn // nil if the connection has no file descriptor
	timed   atomic.Bool     // a deadline is set
	queued  int             // the socket's unacknowledged bytes at the last call of renewIfRead
	copies  *copyBuffers
	vectors net.Buffers
	rawWriter
	cork cork

	// attempt calls w.current, and renews the deadline if the write has to wait for the socket. The
	// closure is created once per connection, to avoid an allocation per write.
	attempt func(fd uintptr) bool
	current func(fd uintptr) bool // the argument of the running progressRaw.Write
}

func newProgressConn(c net.Conn, copies *copyBuffers, timeout func() time.Duration) *progressConn {
	w := &progressConn{Conn: c, copies: copies, timeout: timeout}
	if sc, ok := c.(syscall.Conn); ok {
		if raw, err := sc.SyscallConn(); err == nil {
			w.raw = progressRaw{raw, w}
			w.attempt = func(fd uintptr) bool {
				done := w.current(fd)
				if !done {
					_ = w.renew()
				}
				return done
			}
		}
	}
	return w
}

func (w *progressConn) renew() error {
	// Set the flag last. A writer that clears the deadline in between then clears it once more.
	defer w.timed.Store(true)
	return w.SetWriteDeadline(time.Now().Add(w.timeout()))
}

// renewIfRead extends the deadline of a write if the client has taken bytes since the last call.
// The kernel wakes a blocked writer only when a third of the send buffer is free. That can be more
// than a megabyte, for which a slow client may need longer than the timeout. Only closeIdleLoop
// calls renewIfRead.
func (w *progressConn) renewIfRead() {
	queued := queuedBytes(w.Conn)
	if queued != w.queued {
		w.queued = queued
		_ = w.renew()
	}
}

// replies writes a batch of responses. Only the last response of the batch may contain file ranges.
func (w *progressConn) replies(batch []outgoing) error {
	if len(batch) == 0 {
		return nil
	}
	if w.raw == nil {
		return w.copyReplies(batch)
	}
	last := &batch[len(batch)-1]
	if len(last.parts) == 0 {
		return w.heads(batch)
	}
	// The earlier responses leave first, so that they do not wait for a disk.
	if err := w.heads(batch[:len(batch)-1]); err != nil {
		return err
	}
	return w.sendRecords(last.head, last.parts)
}

// heads writes responses that have no ranges. It uses writev where the system supports it.
func (w *progressConn) heads(batch []outgoing) error {
	switch len(batch) {
	case 0:
		return nil
	case 1:
		_, err := w.Write(batch[0].head)
		return err
	}
	v := w.vectors[:0]
	for i := range batch {
		v = append(v, batch[i].head)
	}
	w.vectors = v
	defer clear(v)
	for len(v) > 0 {
		if err := w.renew(); err != nil {
			return err
		}
		n, err := v.WriteTo(w.Conn)
		if err != nil && (n == 0 || !errors.Is(err, os.ErrDeadlineExceeded)) {
			return err
		}
	}
	return nil
}

func (w *progressConn) Write(b []byte) (int, error) {
	if w.raw != nil && canWriteRaw {
		return w.writeRaw(w.raw, b)
	}
	for done := 0; ; {
		if err := w.renew(); err != nil {
			return done, err
		}
		n, err := w.Conn.Write(b[done:])
		done += n
		if done == len(b) || n == 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return done, err
		}
	}
}

// SyscallConn allows sendfile to the connection. The deadline is renewed each time the socket takes
// more bytes.
func (w *progressConn) SyscallConn() (syscall.RawConn, error) {
	if w.raw == nil {
		return nil, errors.ErrUnsupported
	}
	return w.raw, nil
}

type progressRaw struct {
	syscall.RawConn
	w *progressConn
}

// Write calls f each time the socket is writable, until f returns true. f must not block. The
// timeout applies to each wait separately.
func (r progressRaw) Write(f func(fd uintptr) (done bool)) error {
	// Clear the deadline of an earlier write, which may have passed by now.
	if r.w.timed.Load() {
		r.w.timed.Store(false)
		if err := r.w.SetWriteDeadline(time.Time{}); err != nil {
			return err
		}
	}
	r.w.current = f
	defer func() { r.w.current = nil }()
	return r.RawConn.Write(r.w.attempt)
}
