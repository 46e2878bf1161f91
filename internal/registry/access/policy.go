package access

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/auth/login"
	"gregor/internal/auth/sasl"
	"gregor/internal/config"
	"gregor/internal/network/listeners"
)

// policy determines which clients are admitted under one version of the broker's settings. It is
// immutable once the Guard has published it.
type policy struct {
	values *config.Values
	own    config.Listener // the registry's own HTTP listener
	err    error           // if not nil, all requests are refused for this reason

	// secured is true if the broker requires logins or has ACLs, or did at any time since it
	// started.
	secured bool
	// anonymous is true if requests without credentials are admitted.
	anonymous bool

	// certificates is the listener that maps client certificates to users. If nil, a certificate
	// does not log a client in.
	certificates *config.Listener

	// sasl is the listener that verifies passwords and tokens, or nil.
	sasl *config.Listener
	// logins contains the SASL mechanisms that verify passwords and tokens. [Guard] fills it in.
	logins *login.Listener
	// reading tells [Guard] when to rebuild the policy.
	reading login.Reading
	// needsCertificate is true if the sasl listener also requires a client certificate.
	needsCertificate bool
	// unsignedTokens allows unsigned bearer tokens, provided that the sasl listener accepts them.
	unsignedTokens bool
}

// readPolicy derives the policy from the broker's settings. The result is never more permissive
// than the settings: if they are invalid or cannot be enforced, its err is set.
func readPolicy(v *config.Values, own config.Listener, wasSecured bool) *policy {
	p := &policy{values: v, own: own, secured: wasSecured}
	p.err = p.read()
	return p
}

func (p *policy) read() error {
	all, err := p.values.Listeners()
	if err != nil {
		return err
	}
	mode := p.values.String(authenticationKey)
	named := p.values.List(listenersKey)
	inUse := slices.Concat(all.Broker, all.Controller, []config.Listener{p.values.ControllerListener()})
	p.secured = p.secured || p.values.HasAuthorizer() || slices.ContainsFunc(inUse, p.requiresLogin)
	p.anonymous = mode == "optional" || mode == "auto" && !p.secured && len(named) == 0
	if len(named) > 0 {
		return p.useNamed(named, append(slices.Clone(all.Broker), p.own))
	}
	err = p.useDefault(all)
	if err != nil && !p.anonymous {
		return fmt.Errorf("the schema registry must ask for a login, but %w. To let everybody in as User:ANONYMOUS, set %s=optional",
			err, authenticationKey)
	}
	return nil
}

func (p *policy) useNamed(names []string, known []config.Listener) error {
	for _, name := range names {
		i := slices.IndexFunc(known, func(l config.Listener) bool { return strings.EqualFold(l.Name, name) })
		if i < 0 {
			return fmt.Errorf("%s: this broker has no listener %s; use a name from the setting listeners", listenersKey, name)
		}
		if err := p.use(known[i]); err != nil {
			return fmt.Errorf("%s: %w", listenersKey, err)
		}
	}
	// Anybody can forge an unsigned OAuth token, so by default only a registry on a loopback
	// address accepts them. Lift this restriction if the operator has told the registry to take its
	// users from a SASL listener that is open to the network. A forged token that works on the
	// registry would already work on that listener.
	if p.sasl != nil && !p.sasl.IsLoopback() {
		p.unsignedTokens = true
	}
	return nil
}

// useDefault chooses the listener whose users may log in to the registry, if the settings name
// none. It searches, in this order:
//
//   - the client listeners
//   - the listeners between nodes
//   - the registry's own port
//
// Within each group it prefers passwords and tokens to certificates. If the first candidate is
// unusable, it fails, because the next one would admit a different set of users.
func (p *policy) useDefault(all *config.Listeners) error {
	forClients := slices.DeleteFunc(slices.Clone(all.Broker), all.IsBetweenNodes)
	for _, group := range [][]config.Listener{forClients, all.Broker, {p.own}} {
		i := slices.IndexFunc(group, p.hasSecrets)
		if i < 0 {
			i = slices.IndexFunc(group, p.hasCertificateUsers)
		}
		if i >= 0 {
			return p.use(group[i])
		}
	}
	return fmt.Errorf("no listener has users that can log in over HTTP; add one with SCRAM, PLAIN or OAUTHBEARER, or %s",
		askForCertificates)
}

const askForCertificates = "use https in schema.registry.listener and set " + ownPrefix + "ssl.client.auth=required"

// use makes the policy admit the users of listener l. If it fails, the policy is unchanged.
func (p *policy) use(l config.Listener) error {
	byCertificate := p.hasCertificateUsers(l)
	needsCertificate := byCertificate || p.clientAuth(l) == "required"
	switch {
	case !byCertificate && !p.hasSecrets(l):
		return fmt.Errorf("listener %s has neither SCRAM, PLAIN, OAUTHBEARER nor users with certificates; choose another", l.Name)
	case byCertificate && p.certificates != nil, !byCertificate && p.sasl != nil:
		return fmt.Errorf("listener %s is one too many; name at most one with SASL and one with certificates", l.Name)
	case needsCertificate && !p.hasCertificateUsers(p.own):
		return fmt.Errorf("the users of listener %s need certificates; %s", l.Name, askForCertificates)
	case byCertificate:
		p.certificates = &l
		return nil
	case listeners.UsesTLS(l) && p.isUnfitForSecrets():
		return fmt.Errorf("the passwords and tokens of listener %s would cross the network unencrypted; use https or localhost in "+
			"schema.registry.listener, or behind a proxy for TLS set %s=true", l.Name, plaintextKey)
	}
	p.sasl = &l
	p.needsCertificate = needsCertificate
	p.unsignedTokens = p.own.IsLoopback()
	return nil
}

// isUnfitForSecrets reports whether requests cross the network unencrypted, and the operator has
// not explicitly allowed plaintext logins.
func (p *policy) isUnfitForSecrets() bool {
	return !listeners.UsesTLS(p.own) && !p.own.IsLoopback() && !p.values.Bool(plaintextKey)
}

// exposesSecrets reports whether logins to the registry send passwords or tokens over the network
// unencrypted. This matters even if Kafka clients do not use TLS either. Their SCRAM logins never
// send the password, but the registry's HTTP Basic login does.
func (p *policy) exposesSecrets() bool { return p.err == nil && p.sasl != nil && p.isUnfitForSecrets() }

func (p *policy) requiresLogin(l config.Listener) bool {
	return listeners.UsesSASL(l) || p.clientAuth(l) == "required"
}

// hasSecrets reports whether a listener accepts passwords or tokens. It also returns true for a
// SASL listener with invalid settings, so that useDefault does not fall back to a listener with
// other users.
func (p *policy) hasSecrets(l config.Listener) bool {
	return l != p.own && listeners.UsesSASL(l) && !slices.Equal(listeners.LoginAt(p.values, l).Mechanisms(), []string{sasl.GSSAPI})
}

// hasCertificateUsers reports whether a listener derives the principal from the client certificate.
// As in Kafka, a SASL listener never does.
func (p *policy) hasCertificateUsers(l config.Listener) bool {
	auth := p.clientAuth(l)
	return (l == p.own || !listeners.UsesSASL(l)) && (auth == "required" || auth == "requested")
}

// clientAuth returns the ssl.client.auth setting of a listener, or "" if the listener does not use
// TLS.
func (p *policy) clientAuth(l config.Listener) string {
	if !listeners.UsesTLS(l) {
		return ""
	}
	auth, _ := listeners.TLSSettings(func() *config.Values { return p.values }, l)("ssl.client.auth")
	return strings.ToLower(strings.TrimSpace(auth))
}
