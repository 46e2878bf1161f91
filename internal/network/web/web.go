// Package web is the HTTP listener of a node.
//
//	/metrics         for Prometheus
//	/health, /ready  for supervisors and load balancers
//	/debug/          profiles and the last log lines, if they are enabled (debug.go)
//	all other paths  the console, if it is enabled (package console)
//
// port.go runs an HTTP server, also for the schema registry.
// connections.go limits the connections, and hosts.go the names under which the listener answers.
package web

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/metrics"
)

// Console is the handler of the console. Close ends its connections to the brokers.
type Console interface {
	http.Handler
	Close()
}

// Options are the arguments of Serve. The functions are called from any goroutine.
type Options struct {
	// Metrics fills a page. Calls do not overlap. nil: the listener is only for the console.
	Metrics func(context.Context, *metrics.Page)
	// Health and Ready return why the answer is no. restart asks whether a node of the cluster may be stopped.
	Health func() error
	Ready  func(restart bool) error
	// Logs returns the last lines of the log. nil: there is no /debug/.
	Logs   func() []byte
	Logger *slog.Logger
	// TLS makes it an https listener. nil: plain HTTP.
	TLS *tls.Config
	// Blocked reports whether TLS lacks a setting, and so may let in too many. Then only health checks are answered. It may be nil.
	Blocked func() bool
	// Hosts are the names that requests may use, besides localhost and addresses. nil: all names.
	Hosts []string
	// Problems learns if the listener fails; it may be nil.
	Problems *health.Board
}

// Limits, so that HTTP clients cannot take the broker's file descriptors and memory.
const (
	maxConnections = 100
	maxRequests    = maxConnections // at once; only HTTP/2 can have more requests than connections
	maxStreams     = 16             // requests at once on one connection with HTTP/2
	maxPages       = 2              // of metrics, in memory at once
	ioTimeout      = 10 * time.Second
)

// Server serves one listener.
type Server struct {
	o       Options
	port    *Port
	console atomic.Pointer[Console]
	pages   chan struct{}

	scraping sync.Mutex
	closed   bool // guarded by scraping
}

// Serve starts to answer. The caller must call Close.
func Serve(l net.Listener, o Options) *Server {
	s := &Server{o: o, pages: make(chan struct{}, maxPages)}
	server := &http.Server{
		Handler:           s.routes(),
		ReadHeaderTimeout: ioTimeout, ReadTimeout: ioTimeout, IdleTimeout: ioTimeout, MaxHeaderBytes: 128 << 10,
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams: maxStreams, WriteByteTimeout: ioTimeout,
			MaxReadFrameSize: 16 << 10, MaxReceiveBufferPerConnection: 128 << 10, MaxReceiveBufferPerStream: 64 << 10,
		},
	}
	s.port = ServePort(l, server, PortOptions{TLS: o.TLS, MaxConnections: maxConnections, Logger: o.Logger, Problems: o.Problems})
	return s
}

func (s *Server) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/", s.other)
	limited := limitRequests(mux)
	if s.o.Metrics != nil {
		mux.HandleFunc("GET /metrics", s.metrics)
		mux.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) { verdict(w, s.o.Health()) })
		mux.HandleFunc("GET /ready", func(w http.ResponseWriter, r *http.Request) { verdict(w, s.o.Ready(r.URL.Query().Has("restart"))) })
		mux.HandleFunc("GET /debug/", s.debug)
	}
	all := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case isProbe(r):
			mux.ServeHTTP(w, r)
		case s.o.Blocked != nil && s.o.Blocked():
			text(w, http.StatusServiceUnavailable, "A setting of this listener cannot be resolved. The log of the node has the cause.")
		default:
			limited.ServeHTTP(w, r)
		}
	})
	if s.o.Hosts == nil {
		return all
	}
	return checkHost(s.o.Hosts, all)
}

// isProbe reports whether a request is a health check. These are outside the limit of requests: they must get through, and their answers
// are small.
func isProbe(r *http.Request) bool {
	return r.URL.Path == "/health" || r.URL.Path == "/ready" && !r.URL.Query().Has("restart")
}

// limitRequests aborts the requests beyond maxRequests. An answer would keep them in memory for as long as the client does not read it.
func limitRequests(next http.Handler) http.Handler {
	places := make(chan struct{}, maxRequests)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case places <- struct{}{}:
			defer func() { <-places }()
			next.ServeHTTP(w, r)
		default:
			panic(http.ErrAbortHandler)
		}
	})
}

// SetConsole starts to serve a console, which the server then closes.
func (s *Server) SetConsole(c Console) { s.console.Store(&c) }

// Drain closes the console and ends scrapes, so that the node can stop its parts. Health checks go on.
func (s *Server) Drain() {
	if c := s.console.Swap(nil); c != nil {
		(*c).Close()
	}
	s.scraping.Lock()
	defer s.scraping.Unlock()
	s.closed = true
}

// Close closes the listener and all connections.
func (s *Server) Close() {
	s.port.Close()
	s.Drain()
}

func (s *Server) other(w http.ResponseWriter, r *http.Request) {
	if c := s.console.Load(); c != nil {
		(*c).ServeHTTP(w, r)
		return
	}
	if s.o.Metrics == nil {
		text(w, http.StatusServiceUnavailable, "The console opens when the broker runs.")
		return
	}
	text(w, http.StatusNotFound, "There are /metrics, /health and /ready. A running broker also has a console if web.console is set: here, or at web.console.listener.")
}

func text(w http.ResponseWriter, status int, body string) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(ioTimeout))
	http.Error(w, body, status) // plain text, which browsers do not take for anything else
}

func verdict(w http.ResponseWriter, err error) {
	if err != nil {
		text(w, http.StatusServiceUnavailable, err.Error())
		return
	}
	text(w, http.StatusOK, "ok")
}

func (s *Server) metrics(w http.ResponseWriter, r *http.Request) {
	select {
	case s.pages <- struct{}{}:
		defer func() { <-s.pages }()
	case <-r.Context().Done():
		return
	}
	page := &metrics.Page{OpenMetrics: strings.Contains(r.Header.Get("Accept"), "application/openmetrics-text")}
	s.fill(r.Context(), page)
	w.Header().Set("Content-Type", page.ContentType())
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(ioTimeout))
	_, _ = page.WriteTo(w) // the client has gone
}

func (s *Server) fill(ctx context.Context, page *metrics.Page) {
	s.scraping.Lock()
	defer s.scraping.Unlock()
	metrics.Process(page)
	if !s.closed {
		s.o.Metrics(ctx, page)
	}
}
