package access

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"

	"gregor/internal/auth/acl"
	"gregor/internal/auth/audit"
	"gregor/internal/auth/login"
	"gregor/internal/auth/sasl"
	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/base/userfile"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/network/listeners"
	"gregor/internal/registry"
)

// Options are the arguments of New.
type Options struct {
	Live       *config.Live
	Listeners  *listeners.Set
	Own        config.Listener // the registry's own HTTP listener
	Image      func() *metadata.Image
	Authorizer *acl.Authorizer // if nil, every admitted client may do everything
	Audit      *audit.Log      // nil if the audit log is disabled
	Logger     *slog.Logger
	Denials    *slog.Logger
	Problems   *health.Board
}

// Guard authenticates the HTTP requests of one registry, or of a node's web listener.
type Guard struct {
	o           Options
	isOfWeb     bool
	proofs      *proofs
	hashing     *hashLimiter
	logLimit    *logging.Limiter
	unsubscribe func()

	rebuilding sync.Mutex // held while a new policy is built from the settings
	policy     atomic.Pointer[policy]
}

// New returns a Guard whose policy is updated whenever the broker's settings change.
func New(o Options) *Guard { return newGuard(o, false) }

func newGuard(o Options, isOfWeb bool) *Guard {
	g := &Guard{
		o:        o,
		isOfWeb:  isOfWeb,
		proofs:   newProofs(),
		hashing:  newHashLimiter(max(1, runtime.GOMAXPROCS(0)/4)),
		logLimit: logging.NewLogLimiter(o.Logger),
	}
	g.policy.Store(&policy{})
	g.unsubscribe = o.Live.Subscribe(func(_, _ *config.Values) { userfile.Reload(func() { g.current() }) })
	g.current()
	return g
}

// Close unsubscribes the Guard from changes of the settings.
func (g *Guard) Close() {
	g.unsubscribe()
	g.logLimit.Close()
}

// current returns the registry's access policy, and first rebuilds it if the broker's settings have
// changed. It compares the settings on every request, instead of waiting for a change notification.
// A late notification would let the registry admit clients that the broker already refuses.
func (g *Guard) current() *policy {
	g.policy.Load().reading.Renew(g.o.Live.Load(), &g.rebuilding, g.rebuild)
	return g.policy.Load()
}

func (g *Guard) rebuild() {
	old, v := g.policy.Load(), g.o.Live.Load()
	if old.reading.IsCurrent(v) {
		return
	}
	read := readPolicy
	if g.isOfWeb {
		read = readWebPolicy
	}
	// Once a running registry requires authentication, it keeps requiring it. Otherwise removing
	// the broker's last listener with logins would silently open the registry to anonymous clients.
	next := read(v, g.o.Own, old.secured)
	if next.err == nil && next.sasl != nil {
		next.logins, next.err = login.NewListener(v, next.sasl.Name, g.o.Image)
	}
	next.reading = login.NewReading(v, next.err)
	// While a file does not answer, the listener's own logins are the answer. The reading still
	// counts as failed, so the registry follows them with each retry.
	if errors.Is(next.err, userfile.ErrNoAnswer) && old.err == nil && old.sasl != nil && *old.sasl == *next.sasl {
		if logins := g.o.Listeners.BrokerLogins.Of(next.sasl.Name); logins != nil {
			next.logins, next.err = logins, nil
		}
	}
	if !g.isOfWeb {
		g.reportPolicy(old, next)
	}
	g.policy.Store(next)
}

// Admit authenticates a request, and returns its client. If ok is false, Admit has already sent the
// error response.
func (g *Guard) Admit(w http.ResponseWriter, r *http.Request) (_ registry.Caller, ok bool) {
	p := g.current()
	if g.cannotCheck(p) {
		Refuse(w, http.StatusServiceUnavailable,
			"The schema registry is closed, because it cannot check logins. The log of the broker has the cause.")
		return nil, false
	}
	c := g.callerOf(r)
	err := c.logIn(p, r)
	switch {
	case err == nil:
		return c, true
	case errors.Is(err, errBusy):
		w.Header().Set("Retry-After", "1")
		Refuse(w, http.StatusTooManyRequests, "Too many passwords are waiting to be checked. Try again.")
	default:
		challenge(w, p)
	}
	return nil, false
}

func (g *Guard) callerOf(r *http.Request) *caller {
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	return &caller{guard: g, port: from.Port(), Client: acl.Client{Addr: from.Addr().Unmap().WithZone("")}}
}

// cannotCheck reports whether credentials cannot be verified as the operator has configured. That
// is the case if the security settings are invalid, or if a listener that the policy relies on has
// a security setting that cannot be resolved or applied.
func (g *Guard) cannotCheck(p *policy) bool {
	return p.err != nil || g.isBlocked(&p.own) || g.isBlocked(p.sasl) || g.isBlocked(p.certificates)
}

func (g *Guard) isBlocked(l *config.Listener) bool { return l != nil && g.o.Live.Blocked(l.Name) }

// challenge responds with 401, and lists the accepted authentication schemes. The response does not
// depend on why the login failed, so it does not reveal which users exist.
func challenge(w http.ResponseWriter, p *policy) {
	if p.sasl == nil {
		Refuse(w, http.StatusUnauthorized, "Unauthorized: connect with the certificate of a user of the cluster")
		return
	}
	if p.logins.HasPasswords() {
		w.Header().Add("WWW-Authenticate", `Basic realm="SchemaRegistry", charset="UTF-8"`)
	}
	if p.logins.Has(sasl.OAuthBearer) {
		w.Header().Add("WWW-Authenticate", `Bearer realm="SchemaRegistry"`)
	}
	Refuse(w, http.StatusUnauthorized, "Unauthorized")
}

// Refuse sends an error response in the JSON format of the REST API, for a request that is refused
// before it reaches the API.
func Refuse(w http.ResponseWriter, status int, message string) {
	w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	w.WriteHeader(status)
	// Encode fails only if the client has disconnected.
	_ = json.NewEncoder(w).Encode(map[string]any{"error_code": status, "message": message})
}
