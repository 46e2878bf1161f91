package drive

import (
	"context"
	"net"
)

// Conn is a connection that buffers outgoing requests until it has no more input to read. When many
// acknowledgements arrive together, the requests that they trigger thus go out in a single write.
type Conn struct {
	net.Conn
	queued  []byte
	queuing bool
}

// Dial opens a TCP connection to addr.
func Dial(ctx context.Context, addr string) (*Conn, error) {
	c, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return &Conn{Conn: c}, nil
}

// Queue turns on buffering, unless the load has a fixed rate. Buffered requests are sent by the
// next read, so the same goroutine must both send and read.
func (c *Conn) Queue(l Load) { c.queuing = l.PerSecond == 0 }

// Direct is the size from which a request is written directly instead of being buffered.
const Direct = 16 << 10

// Send sends or buffers a request.
func (c *Conn) Send(request []byte) error {
	if c.queuing && len(request) < Direct {
		c.queued = append(c.queued, request...)
		return nil
	}
	if err := c.flush(); err != nil {
		return err
	}
	_, err := c.Write(request)
	return err
}

func (c *Conn) flush() error {
	if len(c.queued) == 0 {
		return nil
	}
	_, err := c.Write(c.queued)
	c.queued = c.queued[:0]
	return err
}

// Read sends the buffered requests, and then reads.
func (c *Conn) Read(p []byte) (int, error) {
	if c.queuing {
		if err := c.flush(); err != nil {
			return 0, err
		}
	}
	return c.Conn.Read(p)
}
