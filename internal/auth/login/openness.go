package login

import (
	"fmt"
	"reflect"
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
	if len(inside.mechanisms) == 0 {
		return "", fmt.Errorf("%s refuses every login until its settings are corrected: %w", inner, s.err)
	}
	for _, mechanism := range outside.mechanisms {
		if !inside.Has(mechanism) {
			if name := missed(outside.settings, inside.settings, "sasl.enabled.mechanisms"); name != "" {
				return name, nil
			}
			continue
		}
		out, in := settings{outside.settings.v, outer, mechanism}, settings{inside.settings.v, inner, mechanism}
		if name := missed(out, in, "connections.max.reauth.ms"); name != "" && inside.Session(mechanism) > 0 {
			return name, nil
		}
		// All listeners have the same users of SCRAM, which are in the metadata.
		if sasl.IsScram(mechanism) || mechanism == sasl.Plain && inside.hasPasswordsOf(outside) {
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
