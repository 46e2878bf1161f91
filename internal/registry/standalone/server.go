package standalone

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"

	"gregor/internal/auth/tls"
	"gregor/internal/base/logging"
	"gregor/internal/network/web"
	"gregor/internal/registry/access"
	"gregor/internal/registry/rest"
	"gregor/internal/registry/service"
	"gregor/internal/storage/log/logdirs"
)

// Server serves the API on the listeners of a registry.
type Server struct {
	settings     *Settings
	log          *slog.Logger
	login        *login        // nil if requests need no login
	tls          []*tls.Server // one for each listener; nil for http
	certificates *tls.Monitor
	ports        []*web.Port
}

// NewServer loads the key stores and the password file. It opens no port.
func NewServer(settings *Settings, log *slog.Logger) (_ *Server, err error) {
	s := &Server{settings: settings, log: log, tls: make([]*tls.Server, len(settings.listeners)), certificates: tls.NewMonitor(log)}
	for i, l := range settings.listeners {
		if l.tls == nil {
			continue
		}
		s.tls[i], err = tls.NewServer(tls.Properties(l.tls), log)
		if err != nil {
			return nil, fmt.Errorf("listener https://%s: %w", l.address, err)
		}
		s.certificates.Add("listener https://"+l.address, s.tls[i])
	}
	if settings.login != nil {
		passwords := &passwordFile{path: settings.login.file, log: log}
		if err := passwords.read(); err != nil {
			return nil, fmt.Errorf("cannot read the password file of %s=%s: %w", realmKey, settings.login.realm, err)
		}
		s.login = &login{loginSettings: *settings.login, passwords: passwords, log: log, logLimit: logging.NewLogLimiter(log)}
	}
	s.certificates.Start()
	return s, nil
}

// Serve opens the ports, and returns their URLs. The store should have loaded the schemas, because
// health checks take an open port for a registry that is ready.
func (s *Server) Serve(store rest.Store, clusterID string) (urls []string, err error) {
	api := service.NewAPI(rest.Options{
		Store: store, DefaultLevel: s.settings.level, FixedModes: s.settings.fixedModes,
		Logger: s.log, ClusterID: clusterID, GroupID: s.settings.Group,
	})
	for i, l := range s.settings.listeners {
		socket, err := net.Listen("tcp", l.address)
		if err != nil {
			return nil, fmt.Errorf("cannot open a port of listeners: %w; choose a free port, and an address of this machine", err)
		}
		scheme := "http://"
		options := web.PortOptions{MaxConnections: logdirs.MaxConnections() / len(s.settings.listeners), Logger: s.log}
		if s.tls[i] != nil {
			scheme = "https://"
			socket = tls.PortForHTTPS(socket)
			options.TLS = s.tls[i].HTTP1()
		}
		s.ports = append(s.ports, service.ServePort(socket, s.guard(api, s.tls[i]), options))
		urls = append(urls, scheme+socket.Addr().String())
	}
	return urls, nil
}

func (s *Server) guard(api http.Handler, port *tls.Server) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// A certificate may have expired or been revoked since the handshake.
		if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 && port.VerifyClient(r.Context(), r.TLS.PeerCertificates) != nil {
			w.Header().Set("Connection", "close")
			access.Refuse(w, http.StatusUnauthorized, "The certificate is no longer valid.")
			return
		}
		if s.settings.browsers.admit(w, r) && (s.login == nil || s.login.admit(w, r)) {
			api.ServeHTTP(w, r)
		}
	})
}

// Close lets running requests finish for a moment, and closes the ports.
func (s *Server) Close() {
	for _, port := range s.ports {
		service.ClosePort(port)
	}
	s.certificates.Stop()
	if s.login != nil {
		s.login.logLimit.Close()
	}
}
