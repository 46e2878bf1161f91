package standalone

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"gregor/internal/auth/audit"
	"gregor/internal/auth/clientconfig"
	"gregor/internal/auth/loginconfig"
	"gregor/internal/auth/tls"
	"gregor/internal/base/clock"
	"gregor/internal/base/logging"
	"gregor/internal/base/properties"
	"gregor/internal/config"
	"gregor/internal/registry/access"
)

const (
	methodKey = "authentication.method"
	realmKey  = "authentication.realm"
	rolesKey  = "authentication.roles"
	skipKey   = "authentication.skip.paths"
	// failureDelay slows down the guessing of passwords. It is a broker's default.
	failureDelay = 100 * time.Millisecond
)

// fileModules are the names of Jetty's login module for a password file, before and since Jetty 12.
var fileModules = []string{
	"org.eclipse.jetty.jaas.spi.PropertyFileLoginModule", "org.eclipse.jetty.security.jaas.spi.PropertyFileLoginModule",
}

// loginSettings are the settings of authentication.method=BASIC.
type loginSettings struct {
	realm, file      string
	roles, openPaths []string
}

// readLogin returns nil if requests need no login.
func readLogin(p *reader, java map[string]string) *loginSettings {
	s := &loginSettings{realm: p.text(realmKey), roles: p.list(rolesKey, "*"), openPaths: p.list(skipKey)}
	if p.choice(methodKey, "NONE", "BASIC") != "BASIC" {
		return nil
	}
	if roles, isSet := p.values[rolesKey]; isSet && len(properties.List(roles)) == 0 {
		p.refuse(rolesKey, "nobody could log in; name roles of the password file, or ** for all its users")
	}
	modules, where, err := loginconfig.Section(java, s.realm)
	switch {
	case err != nil:
		p.refuse(realmKey, fmt.Sprintf(
			"%v; name a section of the file in SCHEMA_REGISTRY_OPTS=-Djava.security.auth.login.config=FILE", err))
	case len(modules) != 1 || !slices.Contains(fileModules, modules[0].Class) || modules[0].Options["file"] == "":
		p.refuse(realmKey, fmt.Sprintf(
			"%s must have only the module %s with the option file, because this program cannot load Java classes",
			where, fileModules[0]))
	default:
		s.file = modules[0].Options["file"]
	}
	return s
}

// refuseOpen refuses a registry that would serve everybody, although its settings show that the
// schemas are meant to be protected. The operator can ask for that with authentication.method=NONE.
func (s *Settings) refuseOpen(p *reader) {
	lacksCertificates := func(l listener) bool { return l.tls["ssl.client.auth"] != "required" }
	if p.text(methodKey) != "" || !slices.ContainsFunc(s.listeners, lacksCertificates) {
		return
	}
	const advice = ", but everybody who reaches the registry could change and delete schemas; " +
		"set it to BASIC for a login, or to NONE if you want that"
	useTLS, useSASL, _ := clientconfig.Protocol(s.Client)
	switch {
	case useSASL || useTLS && tls.Properties(s.Client).HasKeyStore():
		p.fail(&config.Error{Key: methodKey, Reason: "the registry logs in at its brokers" + advice})
	case p.text(realmKey) != "" || p.text(rolesKey) != "":
		p.fail(&config.Error{Key: methodKey, Reason: "the settings name a realm or roles" + advice})
	}
}

// login checks the Basic login of each request. A user with an allowed role may do everything.
type login struct {
	loginSettings
	passwords *passwordFile
	log       *slog.Logger
	logLimit  *logging.Limiter
}

// admit reports whether a request may be served. If it returns false, it has sent the response.
func (l *login) admit(w http.ResponseWriter, r *http.Request) bool {
	// The API splits RawPath. EscapedPath alone turns %2F into a slash if the path has odd bytes.
	if l.isOpen(cmp.Or(r.URL.RawPath, r.URL.EscapedPath())) {
		return true
	}
	name, password, hasLogin := r.BasicAuth()
	user := l.passwords.user(name)
	switch {
	case !hasLogin:
	case !user.hasPassword(password):
		l.logFailure(r, name)
		clock.Sleep(r.Context(), failureDelay)
	case l.allows(user.roles):
		return true
	default:
		access.Refuse(w, http.StatusForbidden, "The user has none of the roles in "+rolesKey+".")
		return false
	}
	w.Header().Set("WWW-Authenticate", fmt.Sprintf("Basic realm=%q", l.realm))
	access.Refuse(w, http.StatusUnauthorized, "Unauthorized")
	return false
}

// isOpen reports whether a path needs no login. The API does not resolve ".." in a path, so a path
// that begins with an open prefix cannot reach a route outside that prefix.
func (l *login) isOpen(path string) bool {
	return slices.ContainsFunc(l.openPaths, func(open string) bool {
		prefix, isPrefix := strings.CutSuffix(open, "/*")
		return path == prefix || isPrefix && strings.HasPrefix(path, prefix+"/")
	})
}

// allows reports whether a user with these roles gets in. * stands for any role, and ** for any
// user.
func (l *login) allows(roles []string) bool {
	return slices.ContainsFunc(l.roles, func(allowed string) bool {
		return allowed == "**" || allowed == "*" && len(roles) > 0 || slices.Contains(roles, allowed)
	})
}

func (l *login) logFailure(r *http.Request, name string) {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	name = audit.Clip(name)
	if times, ok := l.logLimit.Allow(logging.SourceOf("", host), "failed logins", host+" "+name); ok {
		l.log.Warn("login failed", "address", r.RemoteAddr, "occurrences", times, "user", name)
	}
}
