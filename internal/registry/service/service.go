package service

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"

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

// Options contains the dependencies that are available before the broker has started.
type Options struct {
	Live      *config.Live
	Listeners *listeners.Set
	Listen    func(ctx context.Context, addr string) (net.Listener, error)
	// Descriptors is the number of file descriptors that the process has for connections. The
	// registry uses at most a quarter of them.
	Descriptors int
	Audit       *audit.Log // nil if the audit log is disabled
	Problems    *health.Board
	Logger      *slog.Logger
	Denials     *slog.Logger
}

// Parts contains the dependencies that are available only once the broker runs.
type Parts struct {
	Store      rest.Store
	Image      func() *metadata.Image
	Authorizer *acl.Authorizer // nil if the broker has no authorizer
}

// Service is the registry's HTTP server. On a node without a registry the *Service is nil, and all
// methods except Start may be called and do nothing.
type Service struct {
	o        Options
	address  *listeners.HTTPPort
	port     *web.Port // nil before Open
	browsers browserFilter
	guard    *access.Guard // nil before Start

	serving sync.RWMutex // guards api; read-locked during each request, so that Close can wait
	api     http.Handler // nil before Start and after Close
}

// New validates the settings, and returns a Service whose port is not open yet. It returns nil if
// this node serves no registry.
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

// Open opens the HTTP port. Until [Service.Start] is called, requests get status 503, so that
// clients try another broker while this one recovers its logs.
func (s *Service) Open(ctx context.Context) error {
	if s == nil {
		return nil
	}
	socket, err := s.address.Open(ctx, s.o.Listen)
	if err != nil {
		return err
	}
	allowed := s.o.Live.Load().List(hostsKey)
	s.browsers = browserFilter{hosts: s.address.Hosts(allowed), origins: allowed}
	options := web.PortOptions{MaxConnections: s.o.Descriptors / 4, Logger: s.o.Logger, Problems: s.o.Problems}
	if s.address.TLS != nil {
		options.TLS = s.address.TLS.HTTP1()
	}
	s.port = ServePort(socket, http.HandlerFunc(s.serve), options)
	return nil
}

// Start begins to serve the API.
func (s *Service) Start(parts Parts) {
	s.guard = access.New(access.Options{
		Live: s.o.Live, Listeners: s.o.Listeners, Own: s.address.Listener, Image: parts.Image, Authorizer: parts.Authorizer,
		Audit: s.o.Audit, Logger: s.o.Logger, Denials: s.o.Denials, Problems: s.o.Problems,
	})
	v := s.o.Live.Load()
	s.setAPI(NewAPI(rest.Options{
		Store: parts.Store, Guard: s.guard, HasACLs: parts.Authorizer != nil, DefaultLevel: v.String("schema.registry.compatibility.level"),
		Logger: s.o.Logger, ClusterID: parts.Image().ClusterID(), GroupID: v.String("schema.registry.group.id"),
	}))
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
		// This short response is buffered, so a slow client cannot hold the lock and delay Start.
		access.Refuse(w, http.StatusServiceUnavailable, "The schema registry opens when its broker runs.")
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

// SocketURL is like URL, but contains the numeric address of the socket.
func (s *Service) SocketURL() string {
	if s == nil || s.port == nil {
		return ""
	}
	return s.address.SocketURL()
}

// Close closes the port, and waits until no request uses the broker's Parts any more.
func (s *Service) Close() {
	if s == nil || s.port == nil {
		return
	}
	ClosePort(s.port)
	s.setAPI(nil)
	if s.guard != nil {
		s.guard.Close()
	}
}
