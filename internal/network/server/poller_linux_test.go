package server

import (
	"bytes"
	stdtls "crypto/tls"
	"log/slog"
	"maps"
	"net"
	"runtime"
	"slices"
	"testing"
	"time"

	"gregor/internal/auth/tls"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func (ts *testServer) awaitSuspended(readers int) {
	ts.t.Helper()
	kit.Until(ts.t, "the readers are suspended", func() bool {
		ts.poller.mu.Lock()
		known := slices.Collect(maps.Values(ts.poller.conns))
		ts.poller.mu.Unlock()
		suspended := 0
		for _, c := range known {
			c.polled.mu.Lock()
			if c.polled.isSuspended {
				suspended++
			}
			c.polled.mu.Unlock()
		}
		return suspended == readers && len(known) <= ts.connections()
	})
}

// The server keeps no goroutine for an idle connection. It must still serve the next request on
// such a connection, and must clean up when either side closes it.
func TestIdleConnectionsHaveNoGoroutines(t *testing.T) {
	ts := start(t, nil)
	count := 4 * maxIdleWorkers * len(ts.workers)
	before := runtime.NumGoroutine()
	var clients []*kit.Conn
	for range count {
		clients = append(clients, ts.dial())
	}
	for range 2 {
		for _, c := range clients {
			ask(c)
		}
		ts.awaitSuspended(count)
	}
	kit.Until(t, "their goroutines have ended", func() bool { return runtime.NumGoroutine()-before < count/2 })
	for _, c := range clients[:count/2] {
		_ = c.Net.Close()
	}
	kit.Until(t, "the server has noticed the clients that left", func() bool { return ts.connections() == count/2 })
	ts.StopListener(t.Context(), "PLAINTEXT")
	kit.Until(t, "all readers have ended", func() bool { return ts.connections() == 0 })
	clients[count-1].Ended()
}

// When a busy connection becomes idle, the server releases its goroutine, unless a request has been
// partly received.
func TestBusyConnectionIsSuspendedAfterAPause(t *testing.T) {
	t.Parallel()
	ts := start(t, nil)
	slow, silent := ts.dial(), ts.dial()
	req := produce(100 << 10)
	for range 2 * busyWaits {
		ask(slow)
	}
	frame := slow.Encode(req)
	slow.Write(frame[:10])
	for range 2 * busyWaits {
		kit.Do[*kmsg.ProduceResponse](silent, req)
	}
	ts.awaitSuspended(1)
	ask(silent)
	slow.Write(frame[10:])
	if _, err := slow.ReadFrame(); err != nil {
		t.Errorf("a request with a pause in it is not answered: %v", err)
	}
}

// A connection counts as busy only if its requests arrive in quick succession.
func TestFrequentRequestsMarkAConnectionBusy(t *testing.T) {
	for every, want := range map[time.Duration]bool{time.Millisecond: true, 500 * time.Millisecond: true, 3 * time.Second: false} {
		var p pace
		for i := range time.Duration(2 * busyWaits) {
			p.noteArrival(i * every)
		}
		if p.isBusy() != want {
			t.Errorf("with a request every %v busy is %v, want %v", every, p.isBusy(), want)
		}
	}
}

func listenTLS(t *testing.T) net.Listener {
	t.Helper()
	store := kit.NewAuthority(t).Issue("server", time.Now().Add(time.Hour))
	secure, err := tls.NewServer(tls.Properties(map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.location": store}),
		slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return tls.NewListener(l, secure)
}

// The server suspends an idle connection by releasing its goroutine. It must not do so while the
// TLS layer has complete requests buffered. A partly received TLS record must survive a suspension.
func TestSuspensionLeavesNoRequestInsideTLS(t *testing.T) {
	// With this size, the server's read buffer ends exactly between two requests.
	const requests, requestBytes = 20, 1 << 10
	l := listenTLS(t)
	ts := start(t, nil)
	go func() { _ = ts.Serve("SSL", l) }()
	socket := kit.Dial(t, l.Addr().String())
	out := &heldConn{Conn: socket.Net}
	c := kit.Over(t, stdtls.Client(out, &stdtls.Config{InsecureSkipVerify: true}))
	ask(c)

	overhead := len(c.Encode(produce(requestBytes))) - requestBytes
	out.held = new(bytes.Buffer)
	for range requests {
		c.Send(produce(requestBytes - overhead))
	}
	socket.Write(out.held.Next(out.held.Len() - 100))
	kit.Until(t, "the whole requests are served", func() bool { return ts.produced.Load() == requests-1 })
	ts.awaitSuspended(1)
	socket.Write(out.held.Bytes())
	kit.Until(t, "the last request is served", func() bool { return ts.produced.Load() == requests })
}

// revocableListener gives the test the callback that runs when a connection's certificate is
// revoked. So the test need not wait for the real revocation check, which runs every ten seconds.
type revocableListener struct {
	net.Listener
	onRevoked chan func()
}

func (l revocableListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return revocableConn{c.(*tls.Conn), l.onRevoked}, nil
}

type revocableConn struct {
	*tls.Conn
	onRevoked chan func()
}

func (c revocableConn) OnRevoked(closeConn func()) { c.onRevoked <- closeConn }

// The certificate of an idle connection, which has no goroutine, is revoked. The server must close
// the connection, remove it from the poller, and stop counting it against the connection limits.
func TestRevocationEndsASuspendedConnection(t *testing.T) {
	l := revocableListener{listenTLS(t), make(chan func(), 1)}
	ts := start(t, nil)
	go func() { _ = ts.Serve("SSL", l) }()
	socket := kit.Dial(t, l.Addr().String())
	c := kit.Over(t, stdtls.Client(socket.Net, &stdtls.Config{InsecureSkipVerify: true}))
	ask(c)
	ts.awaitSuspended(1)
	select {
	case revoke := <-l.onRevoked:
		revoke()
	default:
		t.Fatal("the server has not asked to be told of a revocation")
	}
	c.Ended()
	ts.awaitSuspended(0)
	kit.Until(t, "the reader has ended", func() bool { return ts.connections() == 0 })
}
