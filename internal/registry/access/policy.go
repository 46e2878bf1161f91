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

// policy says who gets in under one state of the broker's settings. It does not change once it is in force.
type policy struct {
	values *config.Values
	own    config.Listener // the port of the registry
	err    error           // why nobody gets in

	secured   bool // the broker asks for logins or has ACLs, or did so earlier in this run
	anonymous bool // requests without a login are admitted

	certificates *config.Listener // names the users of certificates; nil: a certificate is no login

	sasl             *config.Listener // has the passwords and tokens; nil: there are none
	logins           *login.Listener  // of sasl; the Guard sets it
	needsCertificate bool             // sasl wants one besides the login
	unsignedTokens   bool             // they count if sasl takes them
}

// readPolicy never returns a policy that is more open than the settings ask for: if in doubt, it sets err.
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
	p.secured = p.secured || p.values.HasAuthorizer() || slices.ContainsFunc(inUse, p.keepsStrangersOut)
	p.anonymous = mode == "optional" || mode == "auto" && !p.secured && len(named) == 0
	if len(named) > 0 {
		return p.useNamed(named, append(slices.Clone(all.Broker), p.own))
	}
	err = p.useDefault(all)
	if err != nil && !p.anonymous {
		return fmt.Errorf("the schema registry must ask for a login, but %w. To let everybody in as User:ANONYMOUS, set %s=optional", err, authenticationKey)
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
	// Whoever names a listener that the network reaches has chosen its tokens for the network, whatever they are.
	if p.sasl != nil && !p.sasl.IsLoopback() {
		p.unsignedTokens = true
	}
	return nil
}

// useDefault takes the first listener for clients with passwords or tokens, or else with certificates. Then come the listeners between
// nodes, and the registry's own port. If that one does not fit, it does not go on to the next, which has other users.
func (p *policy) useDefault(all *config.Listeners) error {
	forClients := slices.DeleteFunc(slices.Clone(all.Broker), func(l config.Listener) bool {
		return l.Name == all.InterBroker || l.Name == all.ControlPlane
	})
	for _, group := range [][]config.Listener{forClients, all.Broker, {p.own}} {
		i := slices.IndexFunc(group, p.hasSecrets)
		if i < 0 {
			i = slices.IndexFunc(group, p.hasCertificateUsers)
		}
		if i >= 0 {
			return p.use(group[i])
		}
	}
	return fmt.Errorf("no listener has users that can log in over HTTP; add one with SCRAM, PLAIN or OAUTHBEARER, or %s", askForCertificates)
}

const askForCertificates = "use https in schema.registry.listener and set " + ownPrefix + "ssl.client.auth=required"

// use admits the users of a listener. After an error it has changed nothing.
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

// isUnfitForSecrets reports whether the network can read the requests, and the operator has not accepted that.
func (p *policy) isUnfitForSecrets() bool {
	return !listeners.UsesTLS(p.own) && !p.own.IsLoopback() && !p.values.Bool(plaintextKey)
}

// exposesSecrets is worth a warning although the listener has no TLS either: SCRAM never sends the password, but Basic does.
func (p *policy) exposesSecrets() bool { return p.err == nil && p.sasl != nil && p.isUnfitForSecrets() }

func (p *policy) keepsStrangersOut(l config.Listener) bool {
	return listeners.UsesSASL(l) || p.clientAuth(l) == "required"
}

// hasSecrets reports whether a listener has passwords or tokens. One with wrong settings may have them, so that no other takes its place.
func (p *policy) hasSecrets(l config.Listener) bool {
	return l != p.own && listeners.UsesSASL(l) && !slices.Equal(listeners.LoginAt(p.values, l).Mechanisms(), []string{sasl.GSSAPI})
}

// hasCertificateUsers reports whether a certificate names a user at a listener. With SASL it does not, as in Kafka.
func (p *policy) hasCertificateUsers(l config.Listener) bool {
	auth := p.clientAuth(l)
	return (l == p.own || !listeners.UsesSASL(l)) && (auth == "required" || auth == "requested")
}

// clientAuth returns ssl.client.auth of a listener, or "".
func (p *policy) clientAuth(l config.Listener) string {
	if !listeners.UsesTLS(l) {
		return ""
	}
	auth, _ := listeners.TLSSettings(func() *config.Values { return p.values }, l)("ssl.client.auth")
	return strings.ToLower(strings.TrimSpace(auth))
}
