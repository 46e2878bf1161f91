package console

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"

	"gregor/internal/admin/console/background"
	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/pages"
	"gregor/internal/admin/console/search"
	"gregor/internal/admin/console/view"
	"gregor/internal/auth/audit"
	"gregor/internal/auth/login"
	"gregor/internal/auth/tls"
	"gregor/internal/base/memory"
	"gregor/internal/registry/serde"
)

// Options says how the console reaches the cluster.
type Options struct {
	Addr string         // Addr is the address of a listener of this broker.
	Dial cluster.Dialer // Dial must not present a client certificate or log in.
	// Mechanisms lists the SASL mechanisms to try for a login, in order; see PasswordMechanisms. If
	// it is empty, the console requires no login.
	Mechanisms []string
	// PasswordVersion returns a value that changes when a user is deleted or gets another password.
	// It is needed only with Mechanisms.
	PasswordVersion func(user string) login.PasswordVersion
	// InsecureHost, if not nil, lets other machines use the console even if it requires no login.
	// The function reports whether the host name in a request is allowed.
	InsecureHost func(*http.Request) bool
	// Trust returns the TLS settings that the checks of gregor doctor use for HTTPS listeners. The
	// settings must not include a client certificate.
	Trust    func() (*tls.Client, error)
	Registry *Registry // Registry is nil if there is no schema registry.
	HTTPS    bool
	Node     pages.Node
	Audit    *audit.Log // Audit is nil if auditing is off.
	Logger   *slog.Logger
}

// Console is the HTTP handler of the web console.
type Console struct {
	o           Options
	mux         *http.ServeMux
	origins     http.CrossOriginProtection
	routes      []pages.Route
	sessions    sessions
	runs        *background.Runner
	doctor      *background.Doctor
	searches    *search.Searches
	schemaCache *serde.Cache
	open        *session // open is the shared session if no login is required, else nil.

	admitted, streams, waits slots
	work, scans, logins      slots

	ctx     context.Context // ctx is cancelled by Close.
	cancel  context.CancelFunc
	serving sync.RWMutex // Each request read-locks serving, so that Close can wait; see response.
}

// New returns a console. It makes no connection before the first request.
func New(o Options) (*Console, error) {
	c := &Console{
		o: o, mux: http.NewServeMux(), routes: pages.Routes(), schemaCache: serde.NewCache(memory.Fit(schemaCacheBytes)),
		admitted: make(slots, maxRequests), streams: make(slots, maxStreams), waits: make(slots, maxWaits),
		work: make(slots, maxWork), scans: make(slots, maxScans), logins: make(slots, maxLogins),
	}
	schemas, err := o.Registry.forUser("", "", c.schemaCache)
	if err != nil {
		return nil, fmt.Errorf("web.console.schema.registry.url: %w", err)
	}
	if len(o.Mechanisms) == 0 {
		kafka, err := cluster.New(o.Addr, o.Dial, nil)
		if err != nil {
			return nil, err
		}
		c.open = &session{kafka: kafka, schemas: schemas}
	} else {
		c.mux.HandleFunc("GET /login", func(w http.ResponseWriter, r *http.Request) { c.write(w, http.StatusOK, loginPage(r, "")) })
		c.mux.HandleFunc("POST /login", c.login)
		c.mux.HandleFunc("POST /logout", c.logout)
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.runs = background.New(c.ctx, o.Logger)
	c.searches = search.New(c.ctx)
	c.sessions.searches = c.searches
	c.doctor = background.NewDoctor(c.ctx, o.Addr, o.Trust)
	c.mux.HandleFunc("GET /static/{file}", view.ServeStatic)
	for _, route := range c.routes {
		serve := func(w http.ResponseWriter, r *http.Request) { c.serve(w, r, route) }
		pattern := route.Path
		if pattern == "/" {
			pattern = "/{$}"
		}
		c.mux.HandleFunc("GET "+pattern, serve)
		c.mux.HandleFunc("POST "+pattern, serve)
	}
	return c, nil
}

// Close stops all requests, sessions and background work, and waits for them to end.
func (c *Console) Close() {
	c.cancel()
	c.serving.Lock()
	defer c.serving.Unlock()
	c.runs.Stop()
	c.doctor.Wait()
	c.searches.Wait()
	c.sessions.close()
	c.o.Registry.close()
	if c.open != nil {
		c.open.kafka.Close()
	}
}
