package login

import (
	"errors"
	"fmt"
	"reflect"
	"strings"

	"gregor/internal/auth/loginconfig"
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

// MissedSetting returns the name of a setting, or of a section of a JAAS file, that restricts the
// logins of the listener inner and has passed the listener outer by. It returns "" if there is
// none. A different value of outer is intended if its [config.Origin] is at least that of inner's.
func MissedSetting(v *config.Values, outer, inner string) (string, error) {
	outside, outerErr := NewListener(v, outer, nil)
	inside, innerErr := NewListener(v, inner, nil)
	if err := errors.Join(outerErr, innerErr); err != nil {
		return "", fmt.Errorf("their logins cannot be compared: %w; correct that, and restart the node", err)
	}
	for _, mechanism := range outside.mechanisms {
		if !inside.Has(mechanism) {
			if name := missed(settings{v, outer, ""}, settings{v, inner, ""}, "sasl.enabled.mechanisms"); name != "" {
				return name, nil
			}
			continue
		}
		out, in := settings{v, outer, mechanism}, settings{v, inner, mechanism}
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
		// NewListener has reported the errors that matter.
		outerModules, _, _ := out.findModules(v.Static())
		innerModules, where, _ := in.findModules(v.Static())
		if out.modulesOrigin() < in.modulesOrigin() && !reflect.DeepEqual(outerModules, innerModules) {
			return where, nil
		}
	}
	return "", nil
}

// missed returns the full name of inner's setting if outer has a different, less deliberate value.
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

func (s settings) modulesOrigin() config.Origin {
	origin := s.v.Origin(s.prefix() + "sasl.jaas.config")
	if _, _, err := loginconfig.Section(s.v.Static(), strings.ToLower(s.listener)+"."+sasl.ServerSection); err == nil {
		return max(origin, config.ForListener)
	}
	return origin
}
