package zookeeper

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/zookeeper/proto"
	"gregor/internal/zookeeper/tree"
)

const (
	// handshakeTimeout is how long a new connection may take to send its first request. ZooKeeper
	// also closes silent connections.
	handshakeTimeout = 10 * time.Second

	// lingerTimeout is how long the server waits, after its last answer, for the client to close
	// the connection. If the server closed it at once, a TCP reset could make the client lose
	// answers.
	lingerTimeout = time.Second

	// softBacklogBytes is the amount of unsent answers above which a connection's further requests
	// are deferred.
	softBacklogBytes = 1 << 20

	// hardBacklogBytes is the amount of unsent answers and watch events above which a connection is
	// closed, because its client is not reading.
	hardBacklogBytes = 16 << 20

	readStepBytes = 64 << 10
)

// conn is a client connection. A reader goroutine passes its requests to the event loop. The event
// loop queues the responses in conn.out, and a writer goroutine sends them.
type conn struct {
	s      *Server
	net    net.Conn
	remote netip.AddrPort
	number uint64
	limit  *connLimit
	since  time.Time

	subject string // the subject of the client's certificate; set before the first request is read

	// Only the event loop uses the following fields.
	session   int64 // 0 before the handshake
	timeoutMs int32
	auth      []proto.ID
	login     sasl.Server // nil before a login
	old       bool        // an old client that sent no read-only flag and expects none
	detached  bool        // the connection is being closed, and its requests are ignored
	heldBytes int         // size of the responses held back until the transaction log is synced
	deferred  []request   // requests that wait until the client has read its earlier answers
	stats     connStats

	received atomic.Int64  // number of packets
	flushed  chan struct{} // closed when everything is written or cannot be written any more

	mu      sync.Mutex
	out     []byte
	writing bool // a goroutine is writing
	ending  bool // close the connection once the queued bytes have been sent
	dead    bool
	// stalled is true while the event loop waits for the client to read its answers. The loop is
	// notified when the unsent bytes have fallen to half of softBacklogBytes.
	stalled bool
	queued  int  // len(c.out), plus the bytes that are being written
	done    bool // the channel flushed has been closed
}

// request is a frame received from a client.
type request struct {
	frame []byte
	at    time.Time // when the last byte of the frame arrived
}

func newConn(s *Server, nc net.Conn, number uint64) *conn {
	c := &conn{s: s, net: nc, number: number, limit: newConnLimit(), since: time.Now(), flushed: make(chan struct{})}
	if a, ok := nc.RemoteAddr().(*net.TCPAddr); ok {
		ap := a.AddrPort()
		c.remote = netip.AddrPortFrom(ap.Addr().Unmap().WithZone(""), ap.Port())
	}
	c.auth = []proto.ID{tree.IPID(javaHost(c.remote.Addr()))}
	c.stats.reset()
	return c
}

// javaHost formats an address like Java, with all groups of an IPv6 address.
func javaHost(a netip.Addr) string {
	if !a.Is6() {
		return a.String()
	}
	b := a.As16()
	parts := make([]string, 0, 8)
	for i := 0; i < 16; i += 2 {
		parts = append(parts, strconv.FormatUint(uint64(binary.BigEndian.Uint16(b[i:])), 16))
	}
	return strings.Join(parts, ":")
}

// String returns the client's address in ZooKeeper's format, /host:port.
func (c *conn) String() string {
	host := javaHost(c.remote.Addr())
	if c.remote.Addr().Is6() {
		host = "[" + host + "]"
	}
	return fmt.Sprintf("/%s:%d", host, c.remote.Port())
}

// errFrame is returned for an invalid frame.
var errFrame = errors.New("malformed frame")

// read passes everything that the client sends to the event loop, until the client stops or the
// connection is closed.
func (c *conn) read() {
	err := c.readAll()
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) {
		c.s.log.Debug("connection closed", "client", c.String(), "error", err.Error())
		if errors.Is(err, errFrame) {
			c.s.log.Warn("closing a connection", "client", c.String(), "error", err.Error())
		}
	}
	c.linger()
	c.close()
	c.s.post(event{kind: evClosed, c: c})
	c.s.dropped(c)
}

func (c *conn) readAll() error {
	if err := c.secure(); err != nil {
		return err
	}
	r := bufio.NewReaderSize(c.net, 1024)
	_ = c.net.SetReadDeadline(time.Now().Add(handshakeTimeout))
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return err
	}
	if knownWord(string(head[:])) {
		c.received.Add(1)
		c.s.counters.received.Add(1)
		if c.s.post(event{kind: evWord, c: c, frame: head[:]}) {
			// Wait until the response is sent. The client may have closed its sending side, and
			// still be reading.
			<-c.flushed
		}
		return nil
	}
	kind := evConnect
	for {
		frame, err := c.frame(r, head)
		if err != nil {
			return err
		}
		c.received.Add(1)
		c.s.counters.received.Add(1)
		c.s.counters.receivedBytes.Add(int64(4 + len(frame)))
		if !c.s.limiter.enter(c.limit, len(frame)) {
			return nil
		}
		if !c.s.post(event{kind: kind, c: c, frame: frame, at: time.Now()}) {
			return nil
		}
		if kind == evConnect {
			_ = c.net.SetReadDeadline(time.Time{}) // from now on the session timeout applies
			kind = evRequest
		}
		if _, err := io.ReadFull(r, head[:]); err != nil {
			return err
		}
	}
}

// frame reads the body of a frame. Memory is allocated as data arrives.
func (c *conn) frame(r io.Reader, head [4]byte) ([]byte, error) {
	n := int(int32(binary.BigEndian.Uint32(head[:])))
	if n < 0 || n > c.s.config.MaxBufferBytes {
		if head[0] == firstTLSByte && c.received.Load() == 0 {
			return nil, fmt.Errorf("%w: the client seems to use TLS, but this port does not; it must connect to secureClientPort", errFrame)
		}
		return nil, fmt.Errorf("%w: its length %d is negative or larger than jute.maxbuffer=%d", errFrame, n, c.s.config.MaxBufferBytes)
	}
	b := make([]byte, min(n, readStepBytes))
	for have := 0; ; {
		if _, err := io.ReadFull(r, b[have:]); err != nil {
			return nil, err
		}
		have = len(b)
		if have == n {
			return b, nil
		}
		grown := make([]byte, min(n, 4*have))
		copy(grown, b)
		b = grown
	}
}

// linger discards incoming data for a short time when the server ends a connection. Closing with
// unread data would reset the connection, and the client could lose the last answers.
func (c *conn) linger() {
	c.mu.Lock()
	ending := c.ending && !c.dead
	c.mu.Unlock()
	if ending {
		<-c.flushed
		_, _ = io.Copy(io.Discard, c.net)
	}
}

// send adds bytes to the send queue. It never blocks. The caller must not change b afterwards.
func (c *conn) send(b []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dead || c.ending {
		return
	}
	c.out = append(c.out, b...)
	c.queued += len(b)
	c.startWriter()
}

// startWriter starts the writer goroutine unless it is running. The caller holds c.mu.
func (c *conn) startWriter() {
	if !c.writing {
		c.writing = true
		c.s.goroutines.Go(c.write)
	}
}

// backlog returns how many queued bytes have not been written to the socket yet.
func (c *conn) backlog() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.queued
}

// stall arranges for the event loop to be notified once the unsent bytes have fallen to half of
// softBacklogBytes. It returns false if they are already that low, or if the connection is closed.
func (c *conn) stall() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dead || c.queued <= softBacklogBytes/2 {
		return false
	}
	c.stalled = true
	return true
}

// finish closes the connection when everything is written.
func (c *conn) finish() {
	c.s.limiter.close(c.limit)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dead || c.ending {
		return
	}
	c.ending = true
	_ = c.net.SetWriteDeadline(time.Now().Add(handshakeTimeout))
	c.startWriter()
}

// close closes the connection at once.
func (c *conn) close() {
	c.s.limiter.close(c.limit)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.dead {
		c.dead = true
		c.out, c.queued = nil, 0
		_ = c.net.Close()
		c.setFlushed()
	}
}

// write is the writer goroutine. It sends c.out to the client until no bytes are left.
func (c *conn) write() {
	var spare []byte
	for {
		c.mu.Lock()
		b := c.out
		if len(b) == 0 || c.dead {
			c.writing = false
			ending := c.ending && !c.dead
			c.mu.Unlock()
			if ending {
				c.halfClose()
			}
			return
		}
		c.out = spare[:0]
		c.mu.Unlock()
		if _, err := c.net.Write(b); err != nil {
			c.close()
			return
		}
		c.mu.Lock()
		c.queued = max(c.queued-len(b), 0)
		wake := c.stalled && c.queued <= softBacklogBytes/2
		if wake {
			c.stalled = false
		}
		c.mu.Unlock()
		if wake {
			c.s.post(event{kind: evDrained, c: c})
		}
		spare = nil
		if cap(b) <= readStepBytes {
			spare = b
		}
	}
}

// halfClose tells the client that no more data follows. The goroutine that reads requests closes
// the connection fully when the client has closed its end, or after lingerTimeout.
func (c *conn) halfClose() {
	if tcp, ok := c.net.(interface{ CloseWrite() error }); !ok || tcp.CloseWrite() != nil {
		c.close()
		return
	}
	_ = c.net.SetReadDeadline(time.Now().Add(lingerTimeout))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.setFlushed()
}

// setFlushed closes c.flushed once. The caller holds c.mu.
func (c *conn) setFlushed() {
	if !c.done {
		c.done = true
		close(c.flushed)
	}
}
