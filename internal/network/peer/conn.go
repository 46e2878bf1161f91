package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/wake"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	// ErrClosed is the error of pending requests when this side closed the connection.
	ErrClosed = errors.New("connection to the peer is closed")
	// ErrPeerClosed is the error of pending requests when the peer closed the connection.
	ErrPeerClosed = errors.New("the peer closed the connection")
	// ErrTimeout is the error of pending requests when no response came within Options.Timeout.
	ErrTimeout = errors.New("timed out while waiting for the peer")
	// ErrProtocol is the error of pending requests when the peer sent invalid data.
	ErrProtocol = errors.New("the peer sent data that is not valid in Kafka's protocol")
	// ErrUnsupported means that the peer and this program have no version of the request in common.
	// The connection can still be used.
	ErrUnsupported = errors.New("the peer does not support this request")
	// ErrBusy means that more than maxQueuedBytes are waiting to be sent. The connection can still
	// be used.
	ErrBusy = errors.New("too many requests are waiting to be sent to the peer")
)

const (
	// DefaultTimeout is how long requests may wait while the peer sends no response (Kafka's
	// request.timeout.ms).
	DefaultTimeout = 30 * time.Second
	// DefaultMaxResponseBytes is the maximum size of a response (Kafka's socket.request.max.bytes).
	DefaultMaxResponseBytes = 100 << 20

	// maxQueuedBytes limits the size of the encoded requests that wait to be written to the socket.
	maxQueuedBytes = 64 << 20
)

// Dialer opens a connection to an address (host:port).
type Dialer func(ctx context.Context, addr string) (net.Conn, error)

// Options are the settings of a connection.
type Options struct {
	Addr     string // "host:port"
	ClientID string
	Dial     Dialer // nil: TCP
	// LookupIP resolves the host of Addr again while the connection is open; nil: DNS.
	LookupIP func(ctx context.Context, network, host string) ([]net.IP, error)
	// MaxResponseBytes is the maximum size of a response; 0: DefaultMaxResponseBytes. Memory is
	// allocated only as the response arrives.
	MaxResponseBytes int
	// Timeout closes the connection if a request has been the oldest pending one for this long.
	// Zero means DefaultTimeout. It must exceed any wait that a request asks for, such as the
	// MaxWaitMillis of a Fetch.
	Timeout time.Duration
	// AnyOrder lets the peer send each response as soon as it is ready, so that a slow request
	// holds up no other. The peer still begins to handle the requests in order.
	AnyOrder bool
	Logger   *slog.Logger
}

// Conn is a connection to another node. Its methods can be called from any goroutine.
type Conn struct {
	o        Options
	net      net.Conn
	session  Session
	format   *kmsg.RequestFormatter
	pool     wire.Pool
	versions map[int16]versionRange // versions that the peer supports; set before Dial returns
	gregor   bool                   // the peer runs gregor: it has sent GregorTag
	offers   []int16                // keys of the gregor-only APIs that the peer supports

	checksIdentity bool // the peer has sent ChecksIdentityTag

	// direct lets Send write to the socket without waking the writer goroutine. It is nil if the
	// connection does not support that. Only the goroutine that has set c.writing may use it.
	direct *direct

	wake chan struct{} // wakes the writer goroutine
	done chan struct{} // closed when all requests have their result
	wg   sync.WaitGroup

	mu      sync.Mutex
	err     error // why the connection ended; after that no request is accepted
	nextID  int32
	out     [][]byte // encoded requests that the writer has not taken yet
	outSize int      // bytes of requests that are queued or being written
	writing bool     // a goroutine is writing to the socket: the writer or a caller of Send
	pending []pending
	// renewAt is the time from which new requests wait for re-authentication. It is zero if the
	// session never expires.
	renewAt time.Time
	held    []heldRequest // requests that wait for re-authentication
}

// pending is a request that waits for its response.
type pending struct {
	id     int32
	resp   kmsg.Response // the value to decode the response into
	pooled bool          // decode without copying; the callback must release the frame
	done   func(kmsg.Response, *wire.Frame, error)
}

// Dial connects to a node, and asks which API versions it supports. ctx applies to both steps. They
// take several round trips, so a short timeout must come from [clock.WithSilenceLimit]. The caller
// must call Close.
func Dial(ctx context.Context, o Options) (*Conn, error) {
	if o.Dial == nil {
		o.Dial = DialTCP
	}
	if o.LookupIP == nil {
		o.LookupIP = net.DefaultResolver.LookupIP
	}
	if o.MaxResponseBytes <= 0 {
		o.MaxResponseBytes = DefaultMaxResponseBytes
	}
	if o.Timeout <= 0 {
		o.Timeout = DefaultTimeout
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	nc, err := o.Dial(ctx, o.Addr)
	if err != nil {
		return nil, fmt.Errorf("cannot connect to %s: %w", o.Addr, err)
	}
	clock.NoteProgress(ctx)
	session, expires := nc.(Session)
	if expires {
		nc = session.Conn
	}
	c := &Conn{
		session: session, renewAt: renewalTime(session.Lifetime),
		o: o, net: nc, format: kmsg.NewRequestFormatter(kmsg.FormatterClientID(o.ClientID)),
		direct: newDirect(nc), wake: make(chan struct{}, 1), done: make(chan struct{}),
	}
	c.wg.Go(c.write)
	c.wg.Go(c.read)
	if err := c.negotiate(ctx); err != nil {
		c.Close()
		return nil, fmt.Errorf("cannot connect to %s: %w", o.Addr, err)
	}
	if !c.checksIdentity {
		c.followName()
	}
	return c, nil
}

// Addr returns the address that was passed to Dial.
func (c *Conn) Addr() string { return c.o.Addr }

// Done returns a channel that is closed when the connection has ended and all requests have their
// result.
func (c *Conn) Done() <-chan struct{} { return c.done }

// Err returns why the connection ended, or nil while it is open.
func (c *Conn) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// Close closes the connection, fails the pending requests, and waits until their callbacks have
// returned. A callback of Send must use Abort instead, or it would deadlock.
func (c *Conn) Close() {
	c.fail(ErrClosed)
	c.wg.Wait()
}

// Abort is like Close, but does not wait. A callback of Send may call it.
func (c *Conn) Abort() { c.fail(ErrClosed) }

// Do sends a request and waits for its response. The request is sent in the highest version that
// both sides support. If ctx ends first, a later response is dropped.
func (c *Conn) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return c.await(ctx, func(done func(kmsg.Response, error)) { c.Send(req, done) })
}

// doAs is like Do, but sends the request in the version that is already set on it.
func (c *Conn) doAs(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return c.await(ctx, func(done func(kmsg.Response, error)) {
		c.sendAs(req, false, func(resp kmsg.Response, _ *wire.Frame, err error) { done(resp, err) })
	})
}

func (c *Conn) await(ctx context.Context, send func(done func(kmsg.Response, error))) (kmsg.Response, error) {
	type result struct {
		resp kmsg.Response
		err  error
	}
	ch := make(chan result, 1)
	send(func(resp kmsg.Response, err error) { ch <- result{resp, err} })
	select {
	case r := <-ch:
		clock.NoteProgress(ctx)
		return r.resp, r.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Send queues a request and returns without waiting. It does not retain req.
//
// The callback is called exactly once, with the response or an error. Callbacks run on the
// connection's reader goroutine, so they must not block. They run in request order, unless
// Options.AnyOrder is set. If the request cannot be sent, Send runs the callback itself.
// [wire.ErrTooLong] fails only this request, not the connection.
func (c *Conn) Send(req kmsg.Request, done func(kmsg.Response, error)) {
	c.send(req, false, func(resp kmsg.Response, _ *wire.Frame, err error) { done(resp, err) })
}

// Fetched is a response to Fetch. Its record batches are in a buffer that is reused after Release.
type Fetched struct {
	*kmsg.FetchResponse
	frame *wire.Frame
}

// Release returns the buffer to its pool. Calling it again does nothing.
func (f *Fetched) Release() { f.frame.Release() }

// SendFetch sends a Fetch. Unlike Send it does not copy the records of the response.
func (c *Conn) SendFetch(req *kmsg.FetchRequest, done func(*Fetched, error)) {
	c.send(req, true, asFetched(done))
}

// SendFetchAs is like SendFetch, but sends the request in the version that is already set on it.
func (c *Conn) SendFetchAs(req *kmsg.FetchRequest, done func(*Fetched, error)) {
	c.sendAs(req, true, asFetched(done))
}

func asFetched(done func(*Fetched, error)) func(kmsg.Response, *wire.Frame, error) {
	return func(resp kmsg.Response, frame *wire.Frame, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		done(&Fetched{resp.(*kmsg.FetchResponse), frame}, nil)
	}
}

func (c *Conn) send(req kmsg.Request, pooled bool, done func(kmsg.Response, *wire.Frame, error)) {
	v, err := c.version(req)
	if err != nil {
		done(nil, nil, err)
		return
	}
	req.SetVersion(v)
	c.sendAs(req, pooled, done)
}

// usualSize guesses the bytes of an encoded request, so that its buffer need not grow.
func usualSize(req kmsg.Request) int {
	const topicBytes, partitionBytes = 24, 64
	size := 1 << 10
	if fetch, ok := req.(*kmsg.FetchRequest); ok {
		for i := range fetch.Topics {
			size += topicBytes + partitionBytes*len(fetch.Topics[i].Partitions)
		}
	}
	return size
}

// sendAs sends a request in the version that is already set on it.
func (c *Conn) sendAs(req kmsg.Request, pooled bool, done func(kmsg.Response, *wire.Frame, error)) {
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	b, err := wire.AppendRequest(c.pool.Get(usualSize(req))[:0], c.format, req, 0)
	if err != nil {
		done(nil, nil, err)
		return
	}
	err = c.queue(b, pending{resp: resp, pooled: pooled, done: done})
	if err != nil {
		c.pool.Put(b)
		done(nil, nil, err)
	}
}

// queue sends an encoded request, or queues it for the writer goroutine. To save a thread switch,
// it first tries a non-blocking write if the socket is idle.
func (c *Conn) queue(b []byte, p pending) error {
	c.mu.Lock()
	switch {
	case c.err != nil:
		defer c.mu.Unlock()
		return c.err
	case c.outSize > 0 && c.outSize+len(b) > maxQueuedBytes:
		defer c.mu.Unlock()
		return fmt.Errorf("%w: %s, %d bytes are waiting", ErrBusy, c.o.Addr, c.outSize)
	}
	c.outSize += len(b)
	if c.hold(b, p) {
		c.mu.Unlock()
		return nil
	}
	// Responses are matched to c.pending in order, so requests must reach the socket in that order.
	// Therefore mu stays locked until the request is queued, and a request skips the queue only if
	// nothing else is waiting or being written.
	c.expect(b, p)
	if c.direct == nil || c.writing || len(c.out) > 0 {
		c.out = append(c.out, b)
		c.mu.Unlock()
		wake.Up(c.wake)
		return nil
	}
	c.writing = true
	c.mu.Unlock()
	n := c.direct.try(b)
	c.mu.Lock()
	c.writing = false
	c.outSize -= n
	if n < len(b) && c.err == nil {
		// Requests may have been queued during the write. The rest of b must precede them, or their
		// bytes would end up in the middle of this frame.
		c.out = slices.Insert(c.out, 0, b[n:])
	}
	more := len(c.out) > 0
	c.mu.Unlock()
	if n == len(b) {
		c.pool.Put(b)
	}
	if more {
		wake.Up(c.wake)
	}
	return nil
}

// expect assigns the next correlation id to the encoded request b, and appends p to the pending
// requests. The caller holds mu.
func (c *Conn) expect(b []byte, p pending) {
	p.id = c.nextID
	c.nextID++
	binary.BigEndian.PutUint32(b[8:], uint32(p.id)) // the id follows the length, API key and version
	c.pending = append(c.pending, p)
	if len(c.pending) == 1 {
		_ = c.net.SetReadDeadline(time.Now().Add(c.o.Timeout))
	}
}

// fail ends the connection. The reader then fails the pending requests.
func (c *Conn) fail(err error) {
	c.mu.Lock()
	first := c.err == nil
	if first {
		c.err = err
		c.out = nil
	}
	c.mu.Unlock()
	if !first {
		return
	}
	_ = c.net.Close()
	wake.Up(c.wake)
}
