// Package web implements the HTTP listener of a node.
//
//	/metrics         for Prometheus
//	/health, /ready  for supervisors and load balancers
//	/may-stop        for whoever is about to stop this node, on its machine
//	/debug/          profiles and the last log lines, if enabled
//	all other paths  the console, if enabled
//
// Connections and concurrent requests are limited, so that HTTP clients cannot exhaust the node's
// memory or file descriptors. Health checks still get through when these limits are reached. The
// schema registry uses [ServePort] to limit its connections in the same way.
package web

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/metrics"
)

// Console is the HTTP handler of the web console. Close ends its connections to the brokers.
type Console interface {
	http.Handler
	Close()
}

// Options are the arguments of Serve. The functions are called from any goroutine.
type Options struct {
	// Metrics writes the node's metrics to a page. Calls never overlap. If Metrics is nil, the
	// listener serves only the console.
	Metrics func(context.Context, *metrics.Page)
	// MaySeeNames reports whether a request may see the names of topics, groups and users. If it
	// is nil, everybody may.
	MaySeeNames func(*http.Request) bool
	// Health and Ready return an error if the node is not healthy or not ready, respectively.
	// Ready(true) checks whether a node of the cluster can safely be stopped.
	Health func() error
	Ready  func(restart bool) error
	// StopCost returns what the cluster would lose if this node stopped now, or "". It returns an
	// error if the node cannot tell. If StopCost is nil, /may-stop is not served.
	StopCost func(context.Context) (string, error)
	// ClaimStop serves PUT /may-stop. It is like StopCost, but after a result without a cost the
	// other nodes count this one as gone.
	ClaimStop func(context.Context) (string, error)
	// Logs returns the node's most recent log lines. If Logs is nil, /debug/ is not served.
	Logs   func() []byte
	Logger *slog.Logger
	// TLS enables HTTPS. If it is nil, the listener serves plain HTTP.
	TLS *tls.Config
	// Blocked, if not nil, reports whether a security setting has a ${...} reference that cannot be
	// resolved. TLS might then admit clients that it should refuse, so only health checks are
	// answered.
	Blocked func() bool
	// Hosts lists the names that are accepted in the Host header, besides localhost and IP
	// addresses. If Hosts is nil, all names are accepted.
	Hosts []string
	// Problems, if not nil, receives a problem when the listener fails.
	Problems *health.Board
}

// Limits, so that HTTP clients cannot take the broker's file descriptors and memory.
const (
	maxConnections = 100
	// maxRequests limits concurrent requests. Only HTTP/2 can have more requests than connections.
	maxRequests = maxConnections
	maxStreams  = 16 // concurrent requests on one HTTP/2 connection
	maxPages    = 2  // metrics pages that are in memory at the same time
	ioTimeout   = 10 * time.Second
)

// Server serves the metrics, health checks and console of a node on one HTTP listener.
type Server struct {
	o       Options
	port    *Port
	console atomic.Pointer[Console]
	pages   chan struct{}

	scraping sync.Mutex
	// closed is guarded by the mutex above.
	closed bool
}

// Serve starts an HTTP server on l. The caller must call Close.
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
	if s.o.StopCost != nil {
		mux.HandleFunc("GET /may-stop", mayStop(s.o.StopCost))
		mux.HandleFunc("PUT /may-stop", mayStop(s.o.ClaimStop))
	}
	all := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case isProbe(r), r.URL.Path == "/may-stop" && isLocal(r):
			mux.ServeHTTP(w, r)
		case s.o.Blocked != nil && s.o.Blocked():
			text(w, http.StatusServiceUnavailable,
				"A setting of this listener cannot be resolved or applied. The log of the node has the cause.")
		default:
			limited.ServeHTTP(w, r)
		}
	})
	if s.o.Hosts == nil {
		return all
	}
	return checkHost(s.o.Hosts, all)
}

// isProbe reports whether a request is a health check. Health checks are exempt from maxRequests,
// because they must get through and their responses are small.
func isProbe(r *http.Request) bool {
	return r.URL.Path == "/health" || r.URL.Path == "/ready" && !r.URL.Query().Has("restart")
}

// isLocal reports whether a request was made on this machine. A proxy on this machine has a
// loopback address too. But that of a mesh connects to the pod's address, and a reverse proxy names
// its client.
func isLocal(r *http.Request) bool {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	to, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	isForwarded := r.Header.Get("Forwarded") != "" || r.Header.Get("X-Forwarded-For") != ""
	return err == nil && from.Addr().IsLoopback() && isTCP && to.IP.IsLoopback() && !isForwarded
}

// limitRequests aborts the requests that exceed maxRequests. It sends no error response, because
// that would keep the request in memory for as long as the client does not read.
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

// SetConsole starts serving a console. The server closes the console in Drain.
func (s *Server) SetConsole(c Console) { s.console.Store(&c) }

// Drain closes the console, and stops collecting the node's metrics, so that the node can shut down
// its components. Health checks keep working.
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
	text(w, http.StatusNotFound,
		"There are /metrics, /health and /ready. A running broker also has a console if web.console is set: here, or at web.console.listener.")
}

func text(w http.ResponseWriter, status int, body string) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(ioTimeout))
	http.Error(w, body, status) // sends text/plain with nosniff, so browsers never render it as HTML
}

func verdict(w http.ResponseWriter, err error) {
	if err != nil {
		text(w, http.StatusServiceUnavailable, err.Error())
		return
	}
	text(w, http.StatusOK, "ok")
}

// mayStop answers only the node's own machine, because each answer costs a request to every broker,
// and a claim holds other nodes back. A claim is a PUT, which browsers do not send for foreign
// pages.
func mayStop(stopCost func(context.Context) (string, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !isLocal(r) {
			text(w, http.StatusForbidden, "Ask for /may-stop at localhost. From another machine, use /ready?restart.")
			return
		}
		cost, err := stopCost(r.Context())
		if cost != "" {
			text(w, http.StatusConflict, cost)
			return
		}
		verdict(w, err)
	}
}

func (s *Server) hidesNames(r *http.Request) bool {
	return s.o.MaySeeNames != nil && !s.o.MaySeeNames(r)
}

func (s *Server) metrics(w http.ResponseWriter, r *http.Request) {
	page := &metrics.Page{OpenMetrics: strings.Contains(r.Header.Get("Accept"), "application/openmetrics-text")}
	page.HidesNames = s.hidesNames(r)
	select {
	case s.pages <- struct{}{}:
		defer func() { <-s.pages }()
	case <-r.Context().Done():
		return
	}
	s.fill(r.Context(), page)
	w.Header().Set("Content-Type", page.ContentType())
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(ioTimeout))
	_, _ = page.WriteTo(w) // an error means that the client has disconnected
}

func (s *Server) fill(ctx context.Context, page *metrics.Page) {
	s.scraping.Lock()
	defer s.scraping.Unlock()
	metrics.Process(page)
	if !s.closed {
		s.o.Metrics(ctx, page)
	}
}
