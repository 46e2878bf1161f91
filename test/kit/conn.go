package kit

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Conn is a connection that speaks Kafka's protocol. Unlike a client library, it sends each request
// in exactly the version that the test chooses.
type Conn struct {
	T        testing.TB
	Net      net.Conn
	In       *wire.FrameReader
	Corr     int32  // the correlation id of the last request
	ClientID string // "test", unless the test changes it
}

// Dial connects. The connection is closed when the test ends.
func Dial(t testing.TB, addr string) *Conn {
	t.Helper()
	conn, err := net.DialTimeout("tcp", addr, Patience)
	if err != nil {
		t.Fatal(err)
	}
	return Over(t, conn)
}

// Over wraps an existing connection, such as a TLS connection, and closes it when the test ends.
func Over(t testing.TB, conn net.Conn) *Conn {
	t.Cleanup(func() { conn.Close() })
	return newConn(t, conn)
}

func newConn(t testing.TB, conn net.Conn) *Conn {
	return &Conn{T: t, Net: conn, In: wire.NewFrameReader(conn, new(wire.Pool), nil), ClientID: "test"}
}

// Encode returns the frame of a request with the next correlation id.
func (c *Conn) Encode(req kmsg.Request) []byte {
	c.Corr++
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID(c.ClientID)).AppendRequest(nil, req, c.Corr)
}

// Write sends bytes.
func (c *Conn) Write(b []byte) {
	c.T.Helper()
	if _, err := c.Net.Write(b); err != nil {
		c.T.Fatal(err)
	}
}

// Send sends all requests with one write.
func (c *Conn) Send(reqs ...kmsg.Request) {
	c.T.Helper()
	var b []byte
	for _, r := range reqs {
		b = append(b, c.Encode(r)...)
	}
	c.Write(b)
}

// ReadFrame returns the next frame without its length. If the server has closed the connection,
// that is an error.
func (c *Conn) ReadFrame() ([]byte, error) {
	_ = c.Net.SetReadDeadline(time.Now().Add(Patience))
	frame, err := c.In.Read(1 << 30)
	if err != nil {
		return nil, err
	}
	return frame.Bytes, nil
}

// Receive reads the response to req, which must be the next response on the connection.
func (c *Conn) Receive(req kmsg.Request, corr int32) kmsg.Response {
	c.T.Helper()
	resp, err := c.TryReceive(req, corr)
	if err != nil {
		c.T.Fatalf("%s version %d: %v", kmsg.NameForKey(req.Key()), req.GetVersion(), err)
	}
	return resp
}

// ErrClosed says that the server has closed the connection instead of answering.
var ErrClosed = errors.New("the server has closed the connection")

// TryReceive is like Receive, but returns an error instead of failing the test, so any goroutine
// may call it.
func (c *Conn) TryReceive(req kmsg.Request, corr int32) (kmsg.Response, error) {
	frame, err := c.ReadFrame()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, fmt.Errorf("no answer within %v: %w", Patience, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrClosed, err)
	}
	if got := int32(binary.BigEndian.Uint32(frame)); got != corr {
		return nil, fmt.Errorf("correlation id %d, want %d", got, corr)
	}
	body := frame[4:]
	resp := req.ResponseKind()
	if resp.IsFlexible() && resp.Key() != wire.ApiVersionsKey {
		if body, err = wire.SkipTags(body); err != nil {
			return nil, err
		}
	}
	return resp, resp.ReadFrom(body)
}

// Ask sends a request in the given version, and returns its response.
func (c *Conn) Ask(version int16, req kmsg.Request) kmsg.Response {
	c.T.Helper()
	req.SetVersion(version)
	return Do[kmsg.Response](c, req)
}

// Do sends a request in the version that is already set on it, and returns its response.
func Do[R kmsg.Response](c *Conn, req kmsg.Request) R {
	c.T.Helper()
	c.Send(req)
	return c.Receive(req, c.Corr).(R)
}

// Silent reports whether the server neither responds nor closes the connection within d. It does
// not consume a response.
func (c *Conn) Silent(d time.Duration) bool {
	_ = c.Net.SetReadDeadline(time.Now().Add(d))
	return errors.Is(c.In.Wait(), os.ErrDeadlineExceeded)
}

// Ended checks that the server closes the connection.
func (c *Conn) Ended() {
	c.T.Helper()
	_ = c.Net.SetReadDeadline(time.Now().Add(Patience))
	err := c.In.Wait()
	if err == nil {
		c.T.Fatal("the server sent a response instead of closing the connection")
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.T.Fatal("the connection is still open")
	}
}

// Frame returns b with a four-byte length prefix.
func Frame(b ...byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...)
}
