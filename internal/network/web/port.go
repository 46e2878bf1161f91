package web

import (
	"context"
	"crypto/tls"
	"log"
	"log/slog"
	"net"
	"net/http"
	"time"

	"gregor/internal/base/health"
)

// PortOptions are the arguments of ServePort.
type PortOptions struct {
	TLS            *tls.Config // nil: plain HTTP
	MaxConnections int
	Logger         *slog.Logger
	Problems       *health.Board // receives a problem if the listener fails; may be nil
}

// Port is a running HTTP server with a limit on its connections.
type Port struct {
	server *http.Server
	cancel context.CancelFunc // ends all requests
	served chan struct{}
}

// ServePort starts server on l. The caller must have set the server's handler and timeouts, and
// must call Close.
func ServePort(l net.Listener, server *http.Server, o PortOptions) *Port {
	ctx, cancel := context.WithCancel(context.Background())
	p := &Port{server: server, cancel: cancel, served: make(chan struct{})}
	open := newConnections(o.MaxConnections)
	server.BaseContext = func(net.Listener) context.Context { return ctx }
	server.ConnContext = open.accept
	server.ConnState = open.note
	server.ErrorLog = log.New(errorLog{o.Logger}, "", 0)
	if o.TLS != nil {
		l = tls.NewListener(l, o.TLS) // outermost, because package http speaks HTTP/2 only with a *tls.Conn
	}
	go func() {
		defer close(p.served)
		if err := server.Serve(l); err != http.ErrServerClosed {
			o.Problems.Set(health.ListenerUnavailable, "HTTP listener "+l.Addr().String(), err.Error()+"; restart the node")
			o.Logger.Error("the HTTP listener has failed; restart the node to open it again", "error", err.Error())
		}
	}()
	return p
}

// Drain closes the listener, and waits up to limit for the running requests to be answered.
func (p *Port) Drain(limit time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	_ = p.server.Shutdown(ctx) // after a timeout, Close ends the remaining requests
}

// Close closes the listener and all connections.
func (p *Port) Close() {
	_ = p.server.Close()
	p.cancel()
	<-p.served
}
