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
	// headBytes is how many bytes of a frame a relay can inspect before forwarding it. That is
	// enough for a header with the longest client id.
	headBytes = 33 << 10
	// maxUnanswered limits how many headers of unanswered requests a relay remembers. A server
	// never has this many requests of one connection in progress. So the limit is reached only by
	// requests that never get a response (acks=0).
	maxUnanswered = 4096
	// lastWrite is how long a client may take to read the last response of a closed connection.
	lastWrite = time.Second
)

// Intercept wraps a client listener so that the network's rules apply to its connections.
func (p *Process) Intercept(l net.Listener) net.Listener {
	return relayListener{wire.DeadlineListener{Listener: l}, p}
}

type relayListener struct {
	wire.DeadlineListener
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

// relay is the connection that the server gets in place of the client's connection. Two goroutines
// copy frames between the client and the server, and apply the rules to each frame.
type relay struct {
	net.Conn          // the server's end of a pipe
	server   net.Conn // the relay's end of the pipe to the server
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

// Authenticate performs the TLS handshake, if the listener uses TLS, and starts copying frames. The
// server calls Authenticate before its first read.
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

// Close closes the server's side, but gives the client time to read the responses that were already
// written, such as the reason for a failed login.
func (r *relay) Close() error {
	r.started.Do(func() { _ = r.client.Close() })
	r.end()
	_ = r.client.SetWriteDeadline(time.Now().Add(lastWrite))
	return r.Conn.Close()
}

// copyFrames copies frames until an error occurs or pass returns false. pass receives the first
// bytes of each frame, without the length prefix.
func copyFrames(to io.Writer, from io.Reader, pass func(head []byte) bool) {
	in, buf := bufio.NewReaderSize(from, headBytes), make([]byte, headBytes)
	for {
		head, err := in.Peek(4)
		if err != nil {
			return
		}
		size := 4 + int64(binary.BigEndian.Uint32(head))
		// Wait only for the fixed part of the request header. If the client speaks another
		// protocol, the server rejects it after these bytes, and the relay must not hold them back.
		if head, err = in.Peek(int(min(size, 14))); err != nil {
			return
		}
		// If the frame starts with a plausible API key, also wait for the client id.
		if len(head) == 14 && head[4] == 0 {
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
		return r.apply(nil) // forward the malformed frame, and let the server handle it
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

// answered returns the header of the request that a response belongs to. It removes that request
// and all earlier requests from r.unanswered.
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

// apply waits for the delay in rule, which may be nil. If a simulated network partition separates
// this machine from its clients, apply also waits for that to end. It reports whether to forward
// the frame.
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
