package access

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/auth/tls"
	"gregor/internal/base/clock"
	"gregor/internal/base/logging"
	"gregor/internal/config"
)

// The authentication mechanisms, by their names in the audit log.
const (
	basic       = "Basic"
	bearer      = "Bearer"
	certificate = "SSL"
)

const anonymous = "User:ANONYMOUS"

// recheckAfter is how long a verified bearer token or certificate is cached. It bounds how long a
// token is accepted after its signing key is withdrawn, or a certificate after its revocation.
const recheckAfter = 10 * time.Second

var errNoLogin = errors.New("the request has no login")

// attempt is the state of authenticating one request.
type attempt struct {
	*caller
	policy  *policy
	request *http.Request

	mechanism string
	claimed   string // the unverified user name, for logging a failure
}

// logIn authenticates a request, and sets the principal of c. Wrong credentials are refused even if
// anonymous requests are allowed.
//
// If no listener can verify the credentials, they are ignored. An application that is configured
// with a password thus also works with a broker that has no users.
func (c *caller) logIn(p *policy, r *http.Request) error {
	a := attempt{caller: c, policy: p, request: r}
	found, err := a.prove()
	switch {
	case err == nil:
		c.Principal, c.token = found.principal, found.token
		if found.first {
			c.loggedIn(a.mechanism)
		}
	case errors.Is(err, errNoLogin) && p.anonymous:
		c.Principal = anonymous
		return nil
	// Missing credentials are not logged as a failure: many clients send their password only after
	// a 401 response.
	case errors.Is(err, errNoLogin):
	default:
		c.loginFailed(a.mechanism, a.claimed, err)
		clock.Sleep(r.Context(), p.values.Millis("connection.failed.authentication.delay.ms"))
	}
	return err
}

// prove verifies the credentials of the request. The Authorization header takes precedence over a
// client certificate. It returns errNoLogin if the request has no credentials that the policy can
// verify.
func (a *attempt) prove() (found proof, err error) {
	p := a.policy
	if a.hasCertificate() {
		// The TLS handshake has verified the certificate too, but it may have expired or been
		// revoked while the connection was open.
		found, err = a.checkCertificate(p.own)
		if err != nil {
			return found, err
		}
	}
	header := a.request.Header.Get("Authorization")
	switch {
	case header != "" && p.sasl != nil:
		return a.checkHeader(header)
	case !a.hasCertificate() || p.certificates == nil:
		return proof{}, errNoLogin
	case *p.certificates != p.own:
		// The registry's port may trust more authorities than the Kafka listener that defines the
		// users. Without this second check, such an authority could issue a certificate in the name
		// of any Kafka user.
		found, err = a.checkCertificate(*p.certificates)
	}
	if err == nil && found.principal == "" {
		err = errors.New("the certificate names no user; add a rule for it to ssl.principal.mapping.rules")
	}
	return found, err
}

func (a *attempt) checkHeader(header string) (proof, error) {
	// If the Kafka listener requires a certificate in addition to SASL, the registry does too.
	// Otherwise a stolen password alone would be enough here.
	if a.policy.needsCertificate {
		if _, err := a.checkCertificate(*a.policy.sasl); err != nil {
			return proof{}, err
		}
	}
	if name, password, ok := a.request.BasicAuth(); ok {
		return a.checkPassword(name, password)
	}
	scheme, token, _ := strings.Cut(header, " ")
	if strings.EqualFold(scheme, bearer) {
		return a.checkToken(strings.TrimSpace(token))
	}
	a.mechanism = ""
	return proof{}, errors.New("the header Authorization is neither valid Basic nor Bearer")
}

// checkPassword verifies a Basic login. It skips the hashing if the same address has logged in with
// this password since the user's credentials last changed.
func (a *attempt) checkPassword(name, password string) (proof, error) {
	a.mechanism, a.claimed = basic, name
	logins, proofs := a.policy.logins, a.guard.proofs
	key := proofs.key(a.Addr, basic, name, password)
	// Read the password version before checking the password. If the password changes during the
	// check, the login is cached with the old version, and never matches again. In the opposite
	// order, the old password could be cached with the new version, and would stay valid.
	under := conditions{password: logins.PasswordVersion(name)}
	found, ok := proofs.find(key, under)
	if ok {
		return found, nil
	}
	source := logging.SourceOf("", a.Addr.String()).Address
	err := a.guard.hashing.take(a.request.Context(), source, name, func() (err error) {
		found, err = proofs.findOrMake(key, under, func() (proof, error) {
			user, terms, err := logins.CheckPassword(name, password)
			return passwordProof(name, user, terms), err
		})
		return err
	})
	return found, err
}

func passwordProof(name, user string, terms sasl.Terms) proof {
	p := proof{principal: "User:" + user}
	if terms.Token {
		// The name and the password are substrings of one string. Clone the name, so that caching
		// it does not keep the password in memory.
		p.token = strings.Clone(name)
		p.until = time.UnixMilli(terms.ExpiresMs)
	}
	return p
}

func (a *attempt) checkToken(token string) (proof, error) {
	a.mechanism = bearer
	p, proofs := a.policy, a.guard.proofs
	return proofs.findOrMake(proofs.key(a.Addr, bearer, "", token), conditions{policy: p}, func() (proof, error) {
		user, expiresMs, err := a.guard.o.Listeners.Logins.CheckToken(p.sasl.Name, token, p.unsignedTokens)
		if err != nil {
			return proof{}, err
		}
		a.claimed = user
		left := time.Until(time.UnixMilli(expiresMs))
		if left <= 0 {
			return proof{}, errors.New("the token has expired")
		}
		return proof{principal: "User:" + user, until: time.Now().Add(min(left, recheckAfter))}, nil
	})
}

func (a *attempt) hasCertificate() bool {
	return a.request.TLS != nil && len(a.request.TLS.PeerCertificates) > 0
}

// checkCertificate verifies the client's certificate with the trust store and the revocation lists
// of listener l, which may be stricter than the registry's port. The result has no principal if
// none of the listener's principal mapping rules matches.
func (a *attempt) checkCertificate(l config.Listener) (proof, error) {
	a.mechanism = certificate
	if !a.hasCertificate() {
		return proof{}, fmt.Errorf("the users of listener %s need a certificate", l.Name)
	}
	certs, proofs := a.request.TLS.PeerCertificates, a.guard.proofs
	key := proofs.key(a.Addr, certificate, l.Name, string(certs[0].Raw))
	return proofs.findOrMake(key, conditions{policy: a.policy}, func() (proof, error) {
		a.claimed = tls.DN(certs[0].RawSubject)
		server := a.guard.o.Listeners.Security.Server(l)
		if server == nil {
			return proof{}, fmt.Errorf("listener %s is not open yet", l.Name)
		}
		if err := server.VerifyClient(a.request.Context(), certs); err != nil {
			return proof{}, fmt.Errorf("listener %s does not accept the certificate: %w", l.Name, err)
		}
		made := proof{until: time.Now().Add(recheckAfter)}
		if user, err := server.UserOf(certs[0]); err == nil {
			made.principal = "User:" + user
		}
		return made, nil
	})
}
