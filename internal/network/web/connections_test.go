package web

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"gregor/internal/base/metrics"
)

// remote is a fake connection from the given IP address.
type remote struct {
	net.Conn
	host net.IP
}

func (r *remote) RemoteAddr() net.Addr { return &net.TCPAddr{IP: r.host} }

func TestWhichConnectionMakesRoom(t *testing.T) {
	all := newConnections(maxConnections)
	accept := func(host byte, states ...http.ConnState) (conn, closed net.Conn) {
		conn = &remote{host: net.IPv4(192, 0, 2, host)}
		closed = all.add(conn, func() {})
		for _, state := range states {
			all.note(conn, state)
		}
		return conn, closed
	}
	probe, _ := accept(1)
	oldest, _ := accept(2, http.StateActive)
	for range maxConnections - 3 {
		accept(2, http.StateActive)
	}
	idle, closed := accept(2, http.StateActive, http.StateIdle)
	if closed != nil {
		t.Fatal("a connection is closed below the limit")
	}
	if _, closed := accept(2); closed != idle {
		t.Error("the idle connection is not the first to go")
	}
	if _, closed := accept(2); closed != oldest {
		t.Error("the oldest connection of the host is not the next to go")
	}
	for range 3 * maxConnections {
		if _, closed := accept(2); closed == probe {
			t.Fatal("one host has pushed out the only connection of another")
		}
	}
	if len(all.open) != maxConnections {
		t.Errorf("%d connections, want %d", len(all.open), maxConnections)
	}
}

func TestOneHostCannotPushOthersOutOfThousandsOfConnections(t *testing.T) {
	const limit = 2000
	all := newConnections(limit)
	other := &remote{host: net.IPv4(192, 0, 2, 1)}
	all.add(other, func() { t.Error("the only connection of another host is closed") })
	for range 2 * limit {
		all.add(&remote{host: net.IPv4(192, 0, 2, 2)}, func() {})
	}
	if len(all.open) != limit {
		t.Errorf("%d connections, want %d", len(all.open), limit)
	}
}

// closable is a fake connection that records whether it was closed.
type closable struct {
	remote
	closed bool
}

func (c *closable) Close() error {
	c.closed = true
	return nil
}

func TestExcessConnectionIsClosed(t *testing.T) {
	socket := new(closable)
	for _, oldest := range []net.Conn{socket, tls.Server(socket, nil)} {
		socket.closed = false
		all := newConnections(maxConnections)
		ctx := all.accept(t.Context(), oldest)
		for range maxConnections {
			all.accept(t.Context(), new(remote))
		}
		if ctx.Err() == nil {
			t.Error("the requests of the oldest connection go on")
		}
		if !socket.closed {
			t.Errorf("the oldest connection, a %T, is still open", oldest)
		}
	}
}

// stuck is a fake web console whose HTTP handler blocks until the channel is closed.
type stuck chan struct{}

func (s stuck) ServeHTTP(http.ResponseWriter, *http.Request) { <-s }
func (s stuck) Close()                                       {}

func TestHealthChecksPassTheLimitOfRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{o: Options{
			Metrics: func(context.Context, *metrics.Page) {},
			Health:  func() error { return nil },
			Ready:   func(bool) error { return nil },
		}}
		console := make(stuck)
		defer close(console)
		s.SetConsole(console)
		routes := s.routes()
		for range maxRequests {
			go routes.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/topics", nil))
		}
		synctest.Wait()
		for _, path := range []string{"/health", "/ready"} {
			answer := httptest.NewRecorder()
			routes.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, path, nil))
			if answer.Code != http.StatusOK {
				t.Errorf("%s answers %d", path, answer.Code)
			}
		}
	})
}
