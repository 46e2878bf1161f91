package load

import (
	"bufio"
	"context"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Conn is a connection that carries one request at a time, in the version that is set on the
// request. It is for rare requests, and for cases with so many connections that full clients would
// cost more than the server.
type Conn struct {
	conn           net.Conn
	in             *bufio.Reader
	sent, received int32 // the last correlation ids
	frame          []byte
	reply          []byte
}

// connBuffer is small, because there are thousands of connections. Larger replies bypass the
// buffer.
const connBuffer = 512

// Dial connects to a broker.
func Dial(ctx context.Context, addr string) (*Conn, error) { return connect(ctx, DialTCP, addr) }

// Open returns a connection that is closed when ctx ends.
func Open(ctx context.Context, dial Dialer, addr string) (*Conn, error) {
	c, err := connect(ctx, dial, addr)
	if err == nil {
		context.AfterFunc(ctx, func() { c.Close() })
	}
	return c, err
}

func connect(ctx context.Context, dial Dialer, addr string) (*Conn, error) {
	conn, err := dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return newConn(conn), nil
}

func newConn(conn net.Conn) *Conn {
	return &Conn{conn: conn, in: bufio.NewReaderSize(conn, connBuffer)}
}

// Close closes the connection, which also interrupts a wait for a reply.
func (c *Conn) Close() error { return c.conn.Close() }

// Do sends a request and waits for its reply. The connection is of no use after an error.
func (c *Conn) Do(req kmsg.Request) (kmsg.Response, error) {
	body, err := c.exchange(req)
	if err != nil {
		return nil, err
	}
	return decode(req, body)
}

func (c *Conn) exchange(req kmsg.Request) ([]byte, error) {
	if err := c.send(req); err != nil {
		return nil, err
	}
	return c.receive()
}

// send writes a request. One goroutine may send while another receives.
func (c *Conn) send(req kmsg.Request) error {
	c.sent++
	c.frame = kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID)).AppendRequest(c.frame[:0], req, c.sent)
	_, err := c.conn.Write(c.frame)
	return err
}

// receive reads the body of the next reply, which is valid until the next call.
func (c *Conn) receive() ([]byte, error) {
	id, body, err := readReply(c.in, c.reply)
	if err != nil {
		return nil, err
	}
	c.reply = body
	c.received++
	if int32(id) != c.received {
		return nil, fmt.Errorf("the reply to request %d in place of %d's", id, c.received)
	}
	return body, nil
}

func decode(req kmsg.Request, body []byte) (kmsg.Response, error) {
	resp := req.ResponseKind()
	if resp.IsFlexible() && req.Key() != int16(kmsg.ApiVersions) {
		b := kbin.Reader{Src: body}
		kmsg.SkipTags(&b)
		if b.Complete() != nil {
			return nil, fmt.Errorf("tags of a reply to %T: %w", req, b.Complete())
		}
		body = b.Src
	}
	if err := resp.ReadFrom(body); err != nil {
		return nil, fmt.Errorf("a reply to %T: %w", req, err)
	}
	return resp, nil
}

// do is like Do, but returns the response as type R.
func do[R kmsg.Response](c *Conn, req kmsg.Request) (R, error) {
	resp, err := c.Do(req)
	if err != nil {
		var none R
		return none, err
	}
	return resp.(R), nil
}
