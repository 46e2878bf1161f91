package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/neterr"
	"gregor/internal/network/refusal"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Conn is the connection of one client.
type Conn struct {
	// State is per-connection data for the handlers; see [Options.NewState].
	State any

	server *Server
	number uint64
	budget connBudget
	net    net.Conn
	// received holds the bytes that were read from the connection before the server started; see
	// wire.EarlyConn.
	received  []byte
	host      string // client address in Kafka's form: "/127.0.0.1"
	listener  string
	principal string // the authenticated user; set by the reader during authentication
	// quota is the listener's connection quota.
	quota *listenerQuota
	// shed is set once the connection is chosen to be closed because max.connections is exceeded.
	// Server.mu guards it.
	shed    bool
	ctx     context.Context
	cancel  context.CancelFunc
	replies replyQueue
	polled  pollState
	out     *progressConn // used only by the goroutine that is currently writing responses

	// Only the goroutine that reads the connection's requests, called the reader, uses the
	// following fields.
	frames *wire.FrameReader
	frame  wire.Frame // the frame that is being read
	// socket is the raw socket beneath c.frames. If it is nil, the connection cannot be handed to
	// the poller while idle, and keeps its goroutine.
	socket   *rawReader
	pace     pace
	clientID string // client id of the latest request
	timed    bool   // a read deadline is set

	// The reader uses the following fields to batch the work of pipelined requests; see
	// Request.Postpone.
	more         bool // another request is already buffered
	postponedKey int16
	postponed    Task

	// The reader calls hurryWaiting for each request whose key is not waitingKey; see
	// Request.OnOtherRequest.
	waitingKey   int16
	hurryWaiting func()

	// login is nil if the listener requires no login. Only the reader goroutine uses it.
	login *loginState
	// loginBytes is the memory that this connection has used before logging in; see chargeLogin.
	// Only the reader goroutine uses it.
	loginBytes int
	refused    bool // a login has failed; used only by the reader
	dismissed  bool // the last response has been given; used only by the reader

	fromNode atomic.Bool // the peer is another node
	// mutedUntil is the end of the throttle time, in nanoseconds since Server.began, or 0 if the
	// connection is not muted.
	mutedUntil atomic.Int64
	mutedAs    atomic.Pointer[string] // the principal when the connection was muted, for metrics
	// writes counts the socket writes, of which one in sampleEvery is timed. Only the goroutine
	// that is currently writing responses uses it.
	writes int

	draining  atomic.Bool  // the server shuts down, and the reader must stop
	active    atomic.Int64 // time of the last request or response, in nanoseconds since Server.began
	closeOnce sync.Once
	reason    string

	tokenID atomic.Pointer[string] // the delegation token of the last login; nil: none

	software atomic.Value // string: name and version of the client's library (KIP-511)
}

// ClientHost returns the client's address as Kafka writes it: a slash and the host.
func (c *Conn) ClientHost() string { return c.host }

// Number returns the connection's sequence number. Connections that are accepted later have higher
// numbers.
func (c *Conn) Number() uint64 { return c.number }

// Listener returns the name of the listener that accepted the connection.
func (c *Conn) Listener() string { return c.listener }

// Principal returns the authenticated user.
func (c *Conn) Principal() string { return c.principal }

// Context returns a context that is canceled when the connection closes.
func (c *Conn) Context() context.Context { return c.ctx }

// NetConn returns the network connection. The caller must not read, write or close it.
func (c *Conn) NetConn() net.Conn { return c.net }

// LocalAddr returns the server's address of the connection.
func (c *Conn) LocalAddr() net.Addr { return c.net.LocalAddr() }

// close closes the connection. Only the reason of the first call is kept.
func (c *Conn) close(reason string) {
	c.closeOnce.Do(func() {
		c.reason = reason
		c.cancel()
		c.replies.close()
		// Leave the poller before closing the socket. After Close, the system may reuse the
		// descriptor, and forget would unregister another connection's socket.
		suspended := c.server.poller.forget(c)
		_ = c.net.Close()
		if suspended {
			c.resume()
		}
	})
}

// drain stops the reader, waits until the pending responses are sent, and closes the connection.
func (c *Conn) drain() {
	c.draining.Store(true)
	_ = c.net.SetReadDeadline(time.Unix(1, 0))
	c.replies.drain()
	c.close("shutting down")
}

// errConnClosing ends the reader of a connection that is already closing.
var errConnClosing = errors.New("connection is closing")

// start runs the reader of a new connection: it performs the TLS handshake, if any, and then serves
// requests.
func (c *Conn) start() {
	if c.login != nil {
		c.login.timeout = time.AfterFunc(handshakeTimeout, func() { c.Refuse(errSlowLogin) })
	}
	if err := c.authenticate(); err != nil {
		c.end(c.unlessDraining(err))
		return
	}
	source := frameSource(c.net)
	c.socket = socketOf(source)
	c.budget.progress.socket = c.socket
	if len(c.received) > 0 {
		source = io.MultiReader(bytes.NewReader(c.received), source)
	}
	c.frames = wire.NewFrameReader(source, &c.server.pool, &c.budget)
	c.read()
}

// read serves requests until the connection ends or becomes idle. An idle connection is handed to
// the poller, which waits for its next request.
func (c *Conn) read() {
	err := c.serveRequests()
	for err == errNoRequest {
		if c.suspend() {
			return
		}
		err = c.serveRequests()
	}
	c.budget.releaseReserve()
	c.frames.Close()
	c.end(err)
}

// end cleans up after the reader has stopped. It returns when the connection is closed and no other
// goroutine writes to it.
func (c *Conn) end(err error) {
	c.flush()
	if err != nil {
		c.closeAfter(err)
	}
	c.replies.waitUntilClosed()
	c.endLoginCharge()
	if c.login != nil {
		c.login.timeout.Stop()
	}
	c.server.forget(c)
	c.server.wg.Done()
}

// serveRequests reads frames, calls their handlers in order, and writes the finished responses
// before it waits for more frames. It returns at the first error, or nil when the server shuts
// down.
func (c *Conn) serveRequests() error {
	frames := c.frames
	for {
		if c.loginBytes > 0 && !c.mustLogIn() {
			c.endLoginCharge()
		}
		if !frames.Whole() {
			// Apply backpressure before reading from the socket. Otherwise a client that sends
			// requests but never reads would pile up responses without bound.
			if full := c.flush(); full && !c.replies.waitForRoom() {
				return errConnClosing
			}
			if c.draining.Load() {
				return nil
			}
			if err := c.awaitRequest(); err != nil {
				return c.unlessDraining(err)
			}
			c.pace.noteArrival(c.touch())
		}
		if c.mutedUntil.Load() > 0 && !c.waitMuted() {
			return errConnClosing
		}
		l := c.server.limits.Load()
		// frames.Far enables large read-ahead buffers, which bypass the memory limits. So keep it
		// off if queued.max.request.bytes is set, or if the client has yet to log in.
		frames.Far = l.queuedMaxBytes <= 0 && !c.mustLogIn()
		if !frames.Whole() {
			// A frame must be complete in reasonable time. Otherwise a client could hold memory for
			// ever with half a frame.
			c.setReadTimeout(l.idle)
		}
		if c.draining.Load() {
			return nil
		}
		c.budget.reserveForNode(l)
		if err := c.nextFrame(frames, &c.frame, l.requestMaxBytes); err != nil {
			return c.unlessDraining(err)
		}
		c.budget.frameArrived()
		c.more = frames.Whole()
		if err := c.dispatch(&c.frame); err != nil {
			return err
		}
		c.budget.releaseReserve()
		c.frame = wire.Frame{} // the Request owns the frame now
	}
}

// setReadTimeout makes reads fail after the given time. Only the reader goroutine may call it.
func (c *Conn) setReadTimeout(timeout time.Duration) { c.setDeadline(time.Now().Add(timeout)) }

func (c *Conn) clearDeadline() {
	if c.timed {
		c.setDeadline(time.Time{})
	}
}

func (c *Conn) setDeadline(t time.Time) {
	c.timed = !t.IsZero()
	c.pace.renewAt = 0
	_ = c.net.SetReadDeadline(t)
	if c.draining.Load() {
		// drain may have just set a past deadline to interrupt the reader, and the call above may
		// have overwritten that deadline. Set it again.
		_ = c.net.SetReadDeadline(time.Unix(1, 0))
	}
}

func (c *Conn) unlessDraining(err error) error {
	if c.draining.Load() && errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}

// flush runs any postponed work, and writes the finished responses. The reader goroutine calls it
// before it blocks. It returns true if so many responses are pending that the reader must stop
// reading requests for now.
func (c *Conn) flush() (full bool) {
	c.RunPostponed()
	write, full := c.replies.uncork()
	if write {
		c.write()
	}
	return full
}

var errDismissed = errors.New("the client was told to connect elsewhere")

// closeAfter closes the connection after an error of the reader. It logs the error, unless the
// client just disconnected.
func (c *Conn) closeAfter(err error) {
	switch {
	case isDisconnect(err), errors.Is(err, errConnClosing):
		c.close("peer closed")
	case errors.Is(err, errLoginFailed), errors.Is(err, errExpired), errors.Is(err, errDismissed): // a failed login was already logged
		c.close(err.Error())
	case errors.Is(err, os.ErrDeadlineExceeded):
		c.Refuse(errors.New("timed out reading a request (after connections.max.idle.ms, or earlier if queued.max.request.bytes is set)"))
	default:
		c.noteInvalid(err)
		c.Refuse(err)
	}
}

// isDisconnect reports whether a read error only means that the connection has ended.
func isDisconnect(err error) bool { return errors.Is(err, io.EOF) || isClosed(err) }

// isClosed reports whether a read or write failed because either side has closed the connection.
func isClosed(err error) bool {
	return errors.Is(err, net.ErrClosed) || errors.Is(err, io.ErrClosedPipe) || neterr.IsReset(err)
}

// Refuse closes the connection of a client whose request cannot be answered, and logs why.
func (c *Conn) Refuse(err error) {
	message := "closing connection: " + describeInvalid(err)
	args := []any{"error", err.Error()}
	subject := certificateSubject(err)
	if subject != "" {
		args = append(args, "subject", subject)
	}
	if request, ok := errors.AsType[*unsupportedError](err); ok && request.clientID != "" {
		subject = refusal.PrintableID(request.clientID) // each client of a host gets its own line
		args = append(args, "client_id", subject)
	}
	c.warn("closed connections", message+subject, message, args...)
	c.close(err.Error())
}

// dispatch decodes one request and calls its handler. If it returns an error, the connection is
// closed, as in Kafka. That includes an unsupported request version, for which the server cannot
// encode a response that the client could read.
func (c *Conn) dispatch(frame *wire.Frame) error {
	if c.login != nil && c.login.raw {
		return c.loginMessage(frame)
	}
	h, body, err := wire.ReadNextHeader(frame.Bytes, c.clientID)
	if err != nil {
		frame.Release()
		return err
	}
	c.clientID = h.ClientID
	if h.Key != c.postponedKey {
		c.RunPostponed()
	}
	work := c.startWork()
	api := c.server.apis.Find(h.Key)
	served := api != nil && api.Serves(h.Version)
	if !served && (h.Key != wire.ApiVersionsKey || api == nil) {
		if err := c.admitOld(api, h, len(frame.Bytes)); err != nil {
			frame.Release()
			return err
		}
		served = true
	}
	// Check the login before decoding the body, so that an unauthenticated client reaches no
	// decoder or handler other than ApiVersions and SASL.
	if c.login != nil {
		if err := c.login.admit(h.Key); err != nil {
			frame.Release()
			return err
		}
	}
	if c.hurryWaiting != nil && h.Key != c.waitingKey {
		c.hurryWaiting()
	}
	if !served || !api.Pooled {
		c.flush() // the handler may take long, and finished responses must not wait for it
		if frame.Borrowed() {
			// The handler may retain the bytes, so copy them out of the read buffer. Copy to the
			// heap, because a pooled buffer would never be returned, and is usually far too large.
			frame.Bytes = bytes.Clone(frame.Bytes)
		}
		body = frame.Bytes[len(frame.Bytes)-len(body):]
	}
	began, stats := c.server.count(api, len(frame.Bytes)), c.server.stats.of(h.Key)
	var req kmsg.Request
	if served {
		if req, err = c.decode(api, h, body, frame); err != nil {
			frame.Release()
			return err
		}
	}
	var r *Request
	if p, ok := req.(SelfDecoder); ok {
		r = p.Carrier()
	} else {
		r = new(Request)
	}
	c.server.recordStage(&stats.Decoded, began)
	r.Body, r.pooled, r.began = req, served && api.Pooled, began
	r.Key, r.Version, r.CorrelationID, r.ClientID, r.Conn, r.frame, r.work = h.Key, h.Version, h.CorrelationID, h.ClientID, c, *frame, work
	if !served {
		r.slot = c.replies.add(false)
		r.refuseVersion(api)
		return nil
	}
	// Reserve the response's place in the queue before the handler runs. Only the reader adds
	// slots, so responses are sent in request order, whichever handler finishes first.
	r.slot = c.replies.add(api.Parks)
	if !c.server.isReady() && (api.BeforeReady == nil || !api.BeforeReady(req)) {
		c.flush()
		select {
		case <-c.server.ready:
		case <-c.ctx.Done():
			return errConnClosing
		}
	}
	err = c.serve(api, r)
	work.end()
	c.server.recordStage(&stats.Handled, began)
	if err != nil {
		return err
	}
	// Stop after a failed login, even if more requests are already buffered. Otherwise a client
	// could pipeline many password guesses on one connection.
	if c.refused {
		return errLoginFailed
	}
	if c.dismissed {
		return errDismissed
	}
	return nil
}

// serve calls the handler. If the handler panics because of a bug, only this client loses its
// connection.
func (c *Conn) serve(api *API, r *Request) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = c.panicked(int16(api.Key), p, "version", r.Version)
		}
	}()
	if c.server.authorize == nil || c.server.authorize(r) {
		// fromNode exempts the connections of other nodes from quotas. Set it only after
		// authorization, or any client could get the exemption by sending one inter-node request.
		if api.Internode {
			c.fromNode.Store(true)
		}
		api.Serve(c.ctx, r)
	}
	return nil
}

func (c *Conn) panicked(key int16, p any, more ...any) error {
	c.server.log.Error("panic in a request handler: closing its connection", append(append([]any{"request", kmsg.NameForKey(key)}, more...),
		"address", c.net.RemoteAddr().String(), "panic", fmt.Sprint(p), "stack", string(debug.Stack()))...)
	return fmt.Errorf("panic in the handler of %s: %v", kmsg.NameForKey(key), p)
}

// decode decodes a request body, and adds the decoded size to the memory accounted to frame. It
// first validates the array lengths, because kmsg allocates whatever a length field demands.
func (c *Conn) decode(api *API, h wire.RequestHeader, body []byte, frame *wire.Frame) (kmsg.Request, error) {
	req := api.request()
	req.SetVersion(h.Version)
	if req.IsFlexible() {
		var err error
		if body, err = wire.SkipTags(body); err != nil {
			return nil, err
		}
	}
	if p, ok := req.(SelfDecoder); ok {
		return p, p.Decode(body, frame)
	}
	if api.Private {
		if err := req.ReadFrom(body); err != nil {
			return nil, fmt.Errorf("%w: key %d version %d: %w", wire.ErrShape, h.Key, h.Version, err)
		}
		return req, nil
	}
	size, isMalformed, err := c.server.shapes.CheckText(h.Key, h.Version, body)
	if err != nil {
		return nil, err
	}
	// Count the decoded request against the memory limit for unauthenticated clients. Its raw bytes
	// are already counted, so add only the difference. That can be large: unknown tagged fields
	// grow thirtyfold when decoded.
	if c.mustLogIn() {
		if err := c.chargeLogin(max(size-len(body), 0)); err != nil {
			return nil, err
		}
	}
	frame.Charge(size)
	if api.Pooled {
		err = req.(kmsg.UnsafeReadFrom).UnsafeReadFrom(body)
	} else {
		err = req.ReadFrom(body)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %s version %d: %w", wire.ErrShape, kmsg.NameForKey(h.Key), h.Version, err)
	}
	if isMalformed {
		wire.ReplaceMalformed(req)
	}
	// The active controller may be Apache Kafka 4, which would refuse an old version. Version Min
	// means the same, because the fields that it adds have their defaults.
	if api.Enveloped && h.Version < api.Min {
		req.SetVersion(api.Min)
	}
	return req, nil
}

// touch notes that the connection is active, and returns the time since the server began.
func (c *Conn) touch() time.Duration {
	now := time.Since(c.server.began)
	c.active.Store(int64(now))
	return now
}

// SetSoftware stores the name and version of the client's library (KIP-511).
func (c *Conn) SetSoftware(name, version string) {
	c.software.Store(name + " " + version)
	if l := c.server.log; l.Enabled(c.ctx, slog.LevelDebug) {
		l.Debug("client software", "address", c.net.RemoteAddr().String(), "software", c.Software())
	}
}

// Software returns the name and version of the client's library, "" if the client did not send them
// (KIP-511).
func (c *Conn) Software() string {
	s, _ := c.software.Load().(string)
	return s
}

// clientHost returns an address in the form of Java's InetAddress: a slash and the host.
func clientHost(a net.Addr) string {
	host, _, err := net.SplitHostPort(a.String())
	if err != nil {
		host = a.String()
	}
	host, _, _ = strings.Cut(host, "%")
	return "/" + host
}
