package service

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"gregor/internal/auth/acl"
	"gregor/internal/auth/audit"
	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/network/listeners"
	"gregor/internal/network/web"
	"gregor/internal/registry/access"
	"gregor/internal/registry/rest"
)

const listenerKey = "schema.registry.listener"

// apiVersion is the release of Confluent's registry whose API this one has.
const apiVersion = "8.3.1"

// The limits of the port. It speaks only HTTP/1, so a connection has one request at a time, and closing it frees all that it holds.
const (
	maxConnections  = 5000
	maxHeaderBytes  = 16 << 10
	headerTimeout   = 10 * time.Second
	transferTimeout = 30 * time.Second // for a request with its body, and for a large answer
	drainTimeout    = time.Second      // for the running requests at a stop
	requestTimeout  = 2 * time.Minute
	idleTimeout     = 2 * time.Minute // longer than clients and proxies keep a connection, so that they are the ones who close it
)

// Options are what the service needs before the other parts start.
type Options struct {
	Live      *config.Live
	Listeners *listeners.Set
	Listen    func(ctx context.Context, addr string) (net.Listener, error)
	// Descriptors is how many connections the process can afford. The registry takes a quarter of them at most.
	Descriptors int
	Audit       *audit.Log // nil: off
	Problems    *health.Board
	Logger      *slog.Logger
	Denials     *slog.Logger
}

// Parts are the parts of a running broker.
type Parts struct {
	Store      rest.Store
	Image      func() *metadata.Image
	Authorizer *acl.Authorizer // nil: there is none
}

// Service is the port of the registry. It is nil if the node has none, and then all methods but Start do nothing.
type Service struct {
	o        Options
	address  *listeners.HTTPPort
	port     *web.Port // nil before Open
	browsers browsers
	guard    *access.Guard // nil before Start

	serving sync.RWMutex // each request holds it for reading
	api     http.Handler // nil before Start and after Close
}

// New checks the settings. It opens nothing.
func New(o Options) (*Service, error) {
	v := o.Live.Load()
	if v.String(listenerKey) == "" || !v.Roles().Broker {
		return nil, nil
	}
	address, err := o.Listeners.PrepareHTTP(listenerKey, config.RegistryListener)
	if err != nil {
		return nil, err
	}
	if err := access.Check(v, address.Listener); err != nil {
		return nil, err
	}
	return &Service{o: o, address: address}, nil
}

// Open opens the port. Until Start it answers 503, so that clients try another broker during a long recovery.
func (s *Service) Open(ctx context.Context) error {
	if s == nil {
		return nil
	}
	socket, err := s.address.Open(ctx, s.o.Listen)
	if err != nil {
		return err
	}
	allowed := s.o.Live.Load().List(hostsKey)
	s.browsers = browsers{hosts: s.address.Hosts(allowed), origins: allowed}
	server := &http.Server{
		Handler: http.HandlerFunc(s.serve), MaxHeaderBytes: maxHeaderBytes,
		ReadHeaderTimeout: headerTimeout, ReadTimeout: transferTimeout, WriteTimeout: requestTimeout, IdleTimeout: idleTimeout,
	}
	options := web.PortOptions{MaxConnections: min(maxConnections, max(1, s.o.Descriptors/4)), Logger: s.o.Logger, Problems: s.o.Problems}
	if s.address.TLS != nil {
		options.TLS = s.address.TLS.HTTP1()
	}
	s.port = web.ServePort(socket, server, options)
	return nil
}

// Start begins to serve the API.
func (s *Service) Start(parts Parts) {
	s.guard = access.New(access.Options{
		Live: s.o.Live, Listeners: s.o.Listeners, Own: s.address.Listener, Image: parts.Image, Authorizer: parts.Authorizer,
		Audit: s.o.Audit, Logger: s.o.Logger, Denials: s.o.Denials, Problems: s.o.Problems,
	})
	v := s.o.Live.Load()
	s.setAPI(limitMemory(rest.New(rest.Options{
		Store: parts.Store, Guard: s.guard, HasACLs: parts.Authorizer != nil, DefaultLevel: v.String("schema.registry.compatibility.level"),
		Logger: s.o.Logger, ClusterID: parts.Image().ClusterID(), GroupID: v.String("schema.registry.group.id"), Version: apiVersion,
	})))
	s.o.Logger.Info("serving the schema registry", "url", s.URL())
}

func (s *Service) setAPI(api http.Handler) {
	s.serving.Lock()
	defer s.serving.Unlock()
	s.api = api
}

func (s *Service) serve(w http.ResponseWriter, r *http.Request) {
	if why := s.browsers.whyRefused(r); why != "" {
		access.Refuse(w, http.StatusForbidden, why)
		return
	}
	s.serving.RLock()
	defer s.serving.RUnlock()
	if s.api == nil {
		access.Refuse(w, http.StatusServiceUnavailable, "The schema registry opens when its broker runs.") // buffered, so Start does not wait for the client
		return
	}
	s.api.ServeHTTP(w, r)
}

// URL returns the address of the open port, or "".
func (s *Service) URL() string {
	if s == nil || s.port == nil {
		return ""
	}
	return s.address.URL()
}

// SocketURL is URL with a numeric address.
func (s *Service) SocketURL() string {
	if s == nil || s.port == nil {
		return ""
	}
	return s.address.SocketURL()
}

// Close closes the port, and returns when no request uses the parts of the broker any more.
func (s *Service) Close() {
	if s == nil || s.port == nil {
		return
	}
	s.port.Drain(drainTimeout)
	s.port.Close()
	s.setAPI(nil)
	if s.guard != nil {
		s.guard.Close()
	}
}
