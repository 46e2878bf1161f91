package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"gregor/internal/base/neterr"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// write is the writer goroutine. It writes all waiting requests with one system call.
func (c *Conn) write() {
	var batch, vectors net.Buffers
	for range c.wake {
		c.mu.Lock()
		if c.err != nil {
			c.mu.Unlock()
			return
		}
		// Send may be writing directly to the socket right now. If any bytes remain queued when it
		// is done, Send wakes this goroutine again.
		if c.writing || len(c.out) == 0 {
			c.mu.Unlock()
			continue
		}
		batch, c.out = append(batch[:0], c.out...), c.out[:0]
		c.writing = true
		c.mu.Unlock()
		size := 0
		vectors = vectors[:0]
		for _, b := range batch {
			size += len(b)
			vectors = append(vectors, b)
		}
		if err := c.writeAll(vectors); err != nil {
			c.fail(c.explain(err))
			return
		}
		for i, b := range batch {
			c.pool.Put(b)
			batch[i] = nil
		}
		c.mu.Lock()
		c.writing = false
		c.outSize -= size
		c.mu.Unlock()
	}
}

// writeAll writes all of v. It fails if the peer accepts no data for Options.Timeout.
func (c *Conn) writeAll(v net.Buffers) error {
	for len(v) > 0 {
		if err := c.net.SetWriteDeadline(time.Now().Add(c.o.Timeout)); err != nil {
			return err
		}
		n, err := v.WriteTo(c.net)
		if err != nil && (n == 0 || !errors.Is(err, os.ErrDeadlineExceeded)) {
			return err
		}
	}
	// Clear the deadline, so that it does not affect Send, which may write directly to the socket
	// without blocking. Ignore an error: the reading goroutine reports a closed connection.
	_ = c.net.SetWriteDeadline(time.Time{})
	return nil
}

// read is the reader goroutine. Only this goroutine passes results to requests, so they come in
// the order of the responses.
func (c *Conn) read() {
	frames := wire.NewFrameReader(c.net, &c.pool, nil)
	frames.FewSizes = true
	for {
		frame, err := frames.Read(c.o.MaxResponseBytes)
		if err == nil {
			err = c.answer(frame)
		}
		if err != nil {
			c.fail(c.explain(err))
			break
		}
	}
	c.mu.Lock()
	rest, err := c.pending, c.err
	for _, r := range c.held {
		rest = append(rest, r.pending)
	}
	c.pending, c.held = nil, nil
	c.mu.Unlock()
	for _, p := range rest {
		p.done(nil, nil, err)
	}
	close(c.done)
}

// answer passes a response to its pending request.
func (c *Conn) answer(frame *wire.Frame) error {
	if len(frame.Bytes) < 4 {
		frame.Release()
		return fmt.Errorf("%w: response of only %d bytes", ErrProtocol, len(frame.Bytes))
	}
	id := int32(binary.BigEndian.Uint32(frame.Bytes))
	c.mu.Lock()
	i, found := c.findPending(id)
	if !found {
		n := len(c.pending)
		c.mu.Unlock()
		frame.Release()
		return fmt.Errorf("%w: response with correlation id %d, which is not due among the %d pending requests", ErrProtocol, id, n)
	}
	p := c.pending[i]
	copy(c.pending[1:], c.pending[:i])
	c.pending[0] = pending{}
	c.pending = c.pending[1:]
	if len(c.pending) == 0 {
		c.pending = nil
		_ = c.net.SetReadDeadline(time.Time{})
	} else if i == 0 {
		// Only a response to the oldest request extends the deadline. Otherwise a request could
		// stay unanswered for ever on a busy connection.
		_ = c.net.SetReadDeadline(time.Now().Add(c.o.Timeout))
	}
	c.mu.Unlock()
	if err := decode(p, frame.Bytes[4:]); err != nil {
		frame.Release()
		err = fmt.Errorf("%w: cannot decode the response to %s version %d: %w",
			ErrProtocol, kmsg.NameForKey(p.resp.Key()), p.resp.GetVersion(), err)
		p.done(nil, nil, err)
		return err
	}
	if !p.pooled {
		frame.Abandon() // do not reuse the buffer, because the response may point into it
	}
	p.done(p.resp, frame, nil)
	return nil
}

// decode decodes body, the bytes after the correlation id, into p.resp.
func decode(p pending, body []byte) (err error) {
	if p.resp.IsFlexible() && p.resp.Key() != wire.ApiVersionsKey {
		if body, err = wire.SkipTags(body); err != nil {
			return err
		}
	}
	if r, ok := p.resp.(versionsResponse); ok {
		r.detectVersionZero(body)
	}
	if p.resp.Key() < FirstPrivateKey {
		// kmsg allocates memory for an array according to its length field, so check that first.
		if _, err := wire.ResponseShapes().Check(p.resp.Key(), p.resp.GetVersion(), body); err != nil {
			return err
		}
	}
	if unsafe, ok := p.resp.(kmsg.UnsafeReadFrom); ok && p.pooled {
		return unsafe.UnsafeReadFrom(body)
	}
	return p.resp.ReadFrom(body)
}

// explain converts the I/O error that ended the connection into one of this package's errors.
func (c *Conn) explain(err error) error {
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("%w: %s has not answered a request for %s", ErrTimeout, c.o.Addr, c.o.Timeout)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, wire.ErrFrameTruncated), neterr.IsReset(err):
		return fmt.Errorf("%w: %s: %w", ErrPeerClosed, c.o.Addr, err)
	case errors.Is(err, wire.ErrFrameSize):
		return fmt.Errorf("%w: %s: %w", ErrProtocol, c.o.Addr, err)
	}
	return fmt.Errorf("connection to %s: %w", c.o.Addr, err)
}
