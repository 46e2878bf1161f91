package membership

import (
	"context"
	"errors"
	"log/slog"
	"net"

	"gregor/internal/auth/audit"
	"gregor/internal/base/logging"
)

// startupLogins records login attempts at the temporary server that runs while the node is
// starting. It writes them to the server log and the audit log. A node may wait for its cluster for
// hours, and attempts to guess passwords must not go unnoticed in that time.
type startupLogins struct {
	audit *audit.Log // nil if the audit log is off
	log   *slog.Logger
	limit *logging.Limiter
}

func newStartupLogins(a *audit.Log, log *slog.Logger) *startupLogins {
	return &startupLogins{audit: a, log: log, limit: logging.NewLogLimiter(log)}
}

// report writes the result of a login to the audit log, and logs a warning if the login failed.
// user is the authenticated principal or, if err is not nil, the name that the client sent.
func (l *startupLogins) report(c net.Conn, listener, mechanism, user string, err error) {
	e := audit.Event{Result: audit.Success, Client: audit.Client{Principal: user, Listener: listener}, Mechanism: audit.Clip(mechanism)}
	if addr, ok := c.RemoteAddr().(*net.TCPAddr); ok {
		e.Address, e.Port = addr.IP.String(), addr.Port
	}
	if err != nil {
		e.Result, e.Principal, e.Claimed, e.Reason = audit.Failed, "", user, err.Error()
		if times, ok := l.limit.Allow(logging.SourceOf("", e.Address), "failed logins", e.Address+" "+mechanism+" "+user); ok {
			l.log.Warn("login failed", "address", c.RemoteAddr().String(), "listener", listener, "occurrences", times,
				"user", audit.Clip(user), "mechanism", e.Mechanism, "error", e.Reason)
		}
	}
	if l.audit != nil {
		l.audit.Login(e)
	}
}

// handshake performs the TLS handshake if c uses TLS, and audits a client certificate as a login.
// It returns the principal of an accepted certificate, or "". If it returns an error, the caller
// must close c.
func (l *startupLogins) handshake(c net.Conn, listener string) (principal string, err error) {
	secured, ok := c.(interface {
		Authenticate(context.Context) (principal string, err error)
	})
	if !ok {
		return "", nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), startupConnTimeout)
	defer cancel()
	principal, err = secured.Authenticate(ctx)
	var refused interface{ Subject() string }
	switch {
	case err == nil && principal != "":
		l.report(c, listener, "SSL", principal, nil)
	case errors.As(err, &refused) && refused.Subject() != "":
		l.report(c, listener, "SSL", refused.Subject(), err)
	}
	return principal, err
}
