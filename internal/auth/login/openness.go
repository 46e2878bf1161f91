package login

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"gregor/internal/auth/sasl"
	"gregor/internal/config"
)

// admissionKeys lists, by mechanism, the settings besides JAAS that decide who logs in, and as
// whom.
var admissionKeys = map[string][]string{
	sasl.GSSAPI: {"sasl.kerberos.principal.to.local.rules", "sasl.kerberos.service.name"},
	sasl.OAuthBearer: {
		"sasl.oauthbearer.jwks.endpoint.url", "sasl.oauthbearer.expected.audience", "sasl.oauthbearer.expected.issuer",
		"sasl.oauthbearer.allow.unverified.audience", "sasl.oauthbearer.allow.unverified.issuer",
		"sasl.oauthbearer.clock.skew.seconds", "sasl.oauthbearer.sub.claim.name", "sasl.oauthbearer.scope.claim.name",
		"sasl.oauthbearer.jwt.validator.class", "sasl.server.callback.handler.class",
	},
}

// MissedSetting looks for a setting or a JAAS section that restricts the logins of the listener
// inner, but does not apply to the listener outer. It returns the name, or "" if there is none.
// Both listeners must use SASL. No file is read.
//
// The operator may give outer another value on purpose. So a difference counts only if the value of
// outer has a lower [config.Origin] than that of inner.
func (s *Snapshot) MissedSetting(outer, inner string) (string, error) {
	outside, inside := s.byListener[outer], s.byListener[inner]
	for _, e := range []entry{inside, outside} {
		if e.refusesAll() {
			return "", fmt.Errorf("%s refuses every login until its settings are corrected: %w", e.settings.listener, e.err)
		}
	}
	// Logins that were kept after a failure are no choice of the operator. They may have a password
	// that the same change has revoked for inner.
	if outside.readIn < inside.changedIn {
		return "", fmt.Errorf("the logins of %s have changed, and %s cannot follow until its settings are corrected: %w",
			inner, outer, outside.err)
	}
	for _, mechanism := range outside.mechanisms {
		if !inside.Has(mechanism) {
			if name := missed(outside.settings, inside.settings, "sasl.enabled.mechanisms"); name != "" {
				return name, nil
			}
			continue
		}
		out, in := outside.settingsOf(mechanism), inside.settingsOf(mechanism)
		if name := missed(out, in, "connections.max.reauth.ms"); name != "" && inside.Session(mechanism) > 0 {
			return name, nil
		}
		// All listeners have the same users of SCRAM, which are in the metadata.
		if sasl.IsScram(mechanism) || mechanism == sasl.Plain && inside.hasPasswordsOf(outside.Listener) {
			continue
		}
		for _, key := range admissionKeys[mechanism] {
			if name := missed(out, in, key); name != "" {
				return name, nil
			}
		}
		outerJAAS, innerJAAS := outside.jaas[mechanism], inside.jaas[mechanism]
		if outerJAAS.origin(out.v) < innerJAAS.origin(in.v) && !reflect.DeepEqual(outerJAAS.modules, innerJAAS.modules) {
			return innerJAAS.where, nil
		}
	}
	return "", nil
}

// missed returns the full name of inner's setting if outer has another value of a lower origin.
func missed(outer, inner settings, key string) string {
	outerName, outerText := outer.text(key)
	innerName, innerText := inner.text(key)
	if outerText != innerText && outer.v.Origin(outerName) < inner.v.Origin(innerName) {
		return innerName
	}
	return ""
}

// admitsSameAs reports whether two versions of a listener agree in all that MissedSetting compares.
func (l *Listener) admitsSameAs(other *Listener) bool {
	for _, mechanism := range l.mechanisms {
		for _, key := range admissionKeys[mechanism] {
			if l.settingsOf(mechanism).value(key) != other.settingsOf(mechanism).value(key) {
				return false
			}
		}
	}
	return slices.Equal(l.mechanisms, other.mechanisms) && maps.Equal(l.sessions, other.sessions) && reflect.DeepEqual(l.jaas, other.jaas)
}

func (l *Listener) settingsOf(mechanism string) settings {
	return settings{l.settings.v, l.settings.listener, mechanism}
}

func (l *Listener) hasPasswordsOf(other *Listener) bool {
	for user, password := range other.passwords {
		if own, ok := l.passwords[user]; !ok || own != password {
			return false
		}
	}
	return true
}

func (j jaas) origin(v *config.Values) config.Origin {
	if strings.HasSuffix(j.where, "."+sasl.ServerSection) {
		return config.ForListener
	}
	return v.Origin(j.where)
}
