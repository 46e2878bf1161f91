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
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/network/listeners"
	"gregor/internal/registry"
)

// Options are the arguments of New.
type Options struct {
	Live       *config.Live
	Listeners  *listeners.Set
	Own        config.Listener // the port of the registry
	Image      func() *metadata.Image
	Authorizer *acl.Authorizer // nil: whoever gets in may do everything
	Audit      *audit.Log      // nil: off
	Logger     *slog.Logger
	Denials    *slog.Logger
	Problems   *health.Board
}

// Guard admits the requests of one registry.
type Guard struct {
	o           Options
	proofs      *proofs
	turns       *turns
	logLimit    *logging.Limiter
	unsubscribe func()

	reading sync.Mutex // held while a policy is made
	policy  atomic.Pointer[policy]
}

// New returns a Guard that follows the settings of the broker.
func New(o Options) *Guard {
	g := &Guard{o: o, proofs: newProofs(), turns: newTurns(max(1, runtime.GOMAXPROCS(0)/4)), logLimit: logging.NewLogLimiter(o.Logger)}
	g.policy.Store(&policy{})
	g.unsubscribe = o.Live.Subscribe(func(_, _ *config.Values) { g.current() })
	g.current()
	return g
}

// Close stops following the settings.
func (g *Guard) Close() {
	g.unsubscribe()
	g.logLimit.Close()
}

// current returns the policy of the settings in force. Each request compares them, so there is no moment at which the broker has a new
// protection and the registry does not.
func (g *Guard) current() *policy {
	if p := g.policy.Load(); p.values == g.o.Live.Load() {
		return p
	}
	g.reading.Lock()
	defer g.reading.Unlock()
	old, v := g.policy.Load(), g.o.Live.Load()
	if old.values == v {
		return old
	}
	next := readPolicy(v, g.o.Own, old.secured)
	if next.err == nil && next.sasl != nil {
		next.logins, next.err = login.NewListener(v, next.sasl.Name, g.o.Image)
	}
	g.reportPolicy(old, next)
	g.policy.Store(next)
	return next
}

// Admit logs a request in. If ok is false it has answered the request.
func (g *Guard) Admit(w http.ResponseWriter, r *http.Request) (_ registry.Caller, ok bool) {
	p := g.current()
	if p.err != nil || g.isBlocked(&p.own) || g.isBlocked(p.sasl) || g.isBlocked(p.certificates) {
		Refuse(w, http.StatusServiceUnavailable, "The schema registry is closed, because it cannot check logins. The log of the broker has the cause.")
		return nil, false
	}
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	c := &caller{guard: g, port: from.Port(), Client: acl.Client{Addr: from.Addr().Unmap().WithZone("")}}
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

func (g *Guard) isBlocked(l *config.Listener) bool { return l != nil && g.o.Live.Blocked(l.Name) }

// challenge asks for a login. The answer is the same whatever was wrong.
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

// Refuse answers a request that does not reach the API, in the form of its errors.
func Refuse(w http.ResponseWriter, status int, message string) {
	w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"error_code": status, "message": message}) // the client has gone
}
