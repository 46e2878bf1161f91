package fault

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"gregor/internal/protocol/wire"
)

const (
	// headBytes is how much of a frame a relay sees before it passes it on: enough for the longest client id.
	headBytes = 33 << 10
	// maxUnanswered is more than a server reads ahead. Only requests that get no response (acks=0) pile up beyond it.
	maxUnanswered = 4096
	// lastWrite is how long a client may take to read the last response of a closed connection.
	lastWrite = time.Second
)

// Intercept applies the rules of the network to the connections of a listener for clients.
func (p *Process) Intercept(l net.Listener) net.Listener { return relayListener{l, p} }

type relayListener struct {
	net.Listener
	process *Process
}

func (l relayListener) Accept() (net.Conn, error) {
	client, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	r := &relay{client: client, process: l.process}
	r.Conn, r.server = net.Pipe()
	r.open, r.end = context.WithCancel(l.process.alive)
	return r, nil
}

// SetDeadline is that of the listener below.
func (l relayListener) SetDeadline(t time.Time) error {
	return l.Listener.(interface{ SetDeadline(time.Time) error }).SetDeadline(t)
}

// relay is the connection that the server gets in place of a client's. Two goroutines copy frames between both.
type relay struct {
	net.Conn          // the server's end of a pipe
	server   net.Conn // the other end
	client   net.Conn
	process  *Process
	open     context.Context
	end      context.CancelFunc
	started  sync.Once

	mu         sync.Mutex
	unanswered []wire.RequestHeader
}

func (r *relay) LocalAddr() net.Addr  { return r.client.LocalAddr() }
func (r *relay) RemoteAddr() net.Addr { return r.client.RemoteAddr() }
func (r *relay) NetConn() net.Conn    { return r.client }

// Authenticate does the TLS handshake, if there is one, and starts to copy. The server calls it before it reads.
func (r *relay) Authenticate(ctx context.Context) (principal string, err error) {
	if secured, ok := r.client.(interface {
		Authenticate(context.Context) (string, error)
	}); ok {
		if principal, err = secured.Authenticate(ctx); err != nil {
			return "", err
		}
	}
	r.started.Do(func() {
		r.process.relays.Go(func() {
			copyFrames(r.server, r.client, r.passRequest)
			_ = r.server.Close()
		})
		r.process.relays.Go(func() {
			copyFrames(r.client, r.server, r.passResponse)
			_ = r.client.Close()
			_ = r.server.Close()
		})
	})
	return principal, nil
}

// Close lets the client have what the server has written, such as the reason why its login failed.
func (r *relay) Close() error {
	r.started.Do(func() { _ = r.client.Close() })
	r.end()
	_ = r.client.SetWriteDeadline(time.Now().Add(lastWrite))
	return r.Conn.Close()
}

// copyFrames copies until an error occurs, or until pass refuses a frame. pass gets the start of each, without the size.
func copyFrames(to io.Writer, from io.Reader, pass func(head []byte) bool) {
	in, buf := bufio.NewReaderSize(from, headBytes), make([]byte, headBytes)
	for {
		head, err := in.Peek(4)
		if err != nil {
			return
		}
		size := 4 + int64(binary.BigEndian.Uint32(head))
		// Wait for no more than the server would: it refuses another protocol after the first bytes.
		if head, err = in.Peek(int(min(size, 14))); err != nil {
			return
		}
		if len(head) == 14 && head[4] == 0 { // the key of an API, so the length of a client id may follow
			clientID := max(0, int64(int16(binary.BigEndian.Uint16(head[12:]))))
			if head, err = in.Peek(int(min(size, 14+clientID))); err != nil {
				return
			}
		}
		if !pass(head[4:]) {
			return
		}
		if n, _ := io.CopyBuffer(to, io.LimitReader(in, size), buf); n < size {
			return
		}
	}
}

func (r *relay) passRequest(head []byte) bool {
	h, _, err := wire.ReadRequestHeader(head)
	if err != nil {
		return r.apply(nil) // the server decides what it is
	}
	r.mu.Lock()
	r.unanswered = append(r.unanswered[max(0, len(r.unanswered)-maxUnanswered):], h)
	r.mu.Unlock()
	return r.apply(r.process.machine.hit(h, false))
}

func (r *relay) passResponse(head []byte) bool {
	h, ok := r.answered(head)
	if !ok {
		return r.apply(nil)
	}
	return r.apply(r.process.machine.hit(h, true))
}

// answered finds the request of a response, and forgets it and those before it.
func (r *relay) answered(head []byte) (h wire.RequestHeader, ok bool) {
	if len(head) < 4 {
		return h, false
	}
	id := int32(binary.BigEndian.Uint32(head))
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.unanswered, func(h wire.RequestHeader) bool { return h.CorrelationID == id })
	if i < 0 {
		return h, false
	}
	h, r.unanswered = r.unanswered[i], r.unanswered[i+1:]
	return h, true
}

// apply holds a frame back as long as a rule, if there is one, and the machine ask. It reports whether the frame goes on.
func (r *relay) apply(rule *Rule) bool {
	if rule != nil {
		select {
		case <-time.After(rule.Delay):
		case <-rule.removed:
		case <-r.open.Done():
			return false
		}
		if rule.Drop {
			return false
		}
	}
	return r.process.machine.awaitClients(r.open.Done())
}
