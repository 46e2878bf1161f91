package client

import (
	"context"
	"encoding/binary"
	"net"
	"sync"

	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	sizeBytes         = 4             // the size prefix of a request or response
	responseHeadBytes = sizeBytes + 4 // the size prefix and the correlation id
	// maxObservedBytes is the size of the largest response that is inspected. Inspecting means
	// decoding it a second time, which is too costly for the metadata of a very large cluster.
	maxObservedBytes = 1 << 20
)

// observed wraps dial so that its connections pass each FindCoordinator and Metadata response to
// observe. The hooks of the client library have no access to responses.
func observed(dial dialFunc, observe func(kmsg.Response)) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &observedConn{Conn: conn, observe: observe, maxBytes: maxObservedBytes}, nil
	}
}

// observedConn decodes responses as they are read. It changes no bytes, and ignores data that it
// cannot decode.
type observedConn struct {
	net.Conn
	observe func(kmsg.Response)
	// maxBytes is the size of the largest response that is observed.
	maxBytes int
	// expected maps the correlation id of an observed request to an empty response of the matching
	// version.
	expected sync.Map

	// The remaining fields describe the response that is being read.
	head []byte
	left int           // the number of body bytes still to be read
	resp kmsg.Response // nil if this response is not observed
	body []byte
}

// Write sends a request, and records whether to observe its response. The client library writes
// exactly one request per call.
func (c *observedConn) Write(frame []byte) (int, error) {
	header, _, err := wire.ReadRequestHeader(frame[min(sizeBytes, len(frame)):])
	key := kmsg.Key(header.Key)
	if err == nil && (key == kmsg.FindCoordinator || key == kmsg.Metadata) {
		resp := key.Response()
		resp.SetVersion(header.Version)
		c.expected.Store(header.CorrelationID, resp)
	}
	return c.Conn.Write(frame)
}

func (c *observedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	for rest := b[:n]; len(rest) > 0; {
		if len(c.head) < responseHeadBytes {
			rest = c.takeHead(rest)
		} else {
			rest = c.takeBody(rest)
		}
	}
	return n, err
}

func (c *observedConn) takeHead(b []byte) (rest []byte) {
	n := min(len(b), responseHeadBytes-len(c.head))
	c.head = append(c.head, b[:n]...)
	if len(c.head) < responseHeadBytes {
		return nil
	}
	c.left = max(0, sizeBytes+int(binary.BigEndian.Uint32(c.head))-responseHeadBytes)
	resp, isExpected := c.expected.LoadAndDelete(int32(binary.BigEndian.Uint32(c.head[sizeBytes:])))
	if isExpected && c.left <= c.maxBytes {
		c.resp = resp.(kmsg.Response)
	}
	return b[n:]
}

func (c *observedConn) takeBody(b []byte) (rest []byte) {
	n := min(len(b), c.left)
	c.left -= n
	if c.resp != nil {
		c.body = append(c.body, b[:n]...)
	}
	if c.left > 0 {
		return nil
	}
	if c.resp != nil && decodes(c.resp, c.body) {
		c.observe(c.resp)
	}
	c.head = c.head[:0]
	c.resp = nil
	c.body = nil
	return b[n:]
}
