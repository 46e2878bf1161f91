package peer

import (
	"context"
	"sync"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Links are the connections to the brokers of a cluster. A connection is opened by the first
// request, and again after it was closed.
type Links struct {
	connect func(ctx context.Context, broker int32) (*Conn, error)
	ctx     context.Context
	end     context.CancelFunc
	dialing sync.WaitGroup

	mu     sync.Mutex
	byID   map[int32]*link
	closed bool
}

// link is the connection to one broker. While the connection is being opened, link queues the
// requests for it.
type link struct {
	conn    *Conn
	waiting []func(*Conn, error)
}

// NewLinks returns Links that open their connections with connect. The caller must call Close.
func NewLinks(connect func(ctx context.Context, broker int32) (*Conn, error)) *Links {
	ctx, end := context.WithCancel(context.Background())
	return &Links{connect: connect, ctx: ctx, end: end, byID: make(map[int32]*link)}
}

// Send sends a request to a broker. done is called once and must not block. After Close, Send calls
// done with an error before it returns.
func (l *Links) Send(broker int32, req kmsg.Request, done func(kmsg.Response, error)) {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		done(nil, ErrClosed)
		return
	}
	k := l.byID[broker]
	if k != nil && k.conn != nil && k.conn.Err() == nil {
		conn := k.conn
		l.mu.Unlock()
		conn.Send(req, done)
		return
	}
	ask := func(conn *Conn, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		conn.Send(req, done)
	}
	if k != nil && k.conn == nil {
		k.waiting = append(k.waiting, ask)
		l.mu.Unlock()
		return
	}
	old := k
	k = &link{waiting: []func(*Conn, error){ask}}
	l.byID[broker] = k
	l.dialing.Go(func() { l.dial(broker, k) })
	l.mu.Unlock()
	if old != nil {
		old.conn.Abort()
	}
}

// To returns a [kmsg.Requestor] that sends its requests to the given broker.
func (l *Links) To(broker int32) kmsg.Requestor {
	return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return request.Await(ctx, func(done func(kmsg.Response, error)) { l.Send(broker, req, done) })
	})
}

func (l *Links) dial(broker int32, k *link) {
	ctx, cancel := context.WithTimeout(l.ctx, DefaultTimeout)
	conn, err := l.connect(ctx, broker)
	cancel()
	l.mu.Lock()
	if err == nil && l.closed {
		err = ErrClosed
	}
	if err != nil {
		delete(l.byID, broker)
	} else {
		k.conn = conn
	}
	waiting := k.waiting
	k.waiting = nil
	l.mu.Unlock()
	if err != nil && conn != nil {
		conn.Close()
	}
	for _, ask := range waiting {
		ask(conn, err)
	}
}

// Context returns a context that ends when Close is called.
func (l *Links) Context() context.Context { return l.ctx }

// Close closes all connections. Requests that wait get an error.
func (l *Links) Close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.end()
	l.dialing.Wait()
	for _, k := range l.byID {
		if k.conn != nil {
			k.conn.Close()
		}
	}
}
