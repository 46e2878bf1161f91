package listeners

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/auth/login"
	"gregor/internal/config"
)

// These settings decide whom TLS admits, and as whom. Those of one group replace each other.
var (
	handshakeKeys   = [][]string{{"ssl.enabled.protocols"}, {"ssl.cipher.suites"}}
	certificateKeys = [][]string{
		{"ssl.truststore.location", "ssl.truststore.certificates"}, {"ssl.principal.mapping.rules"}, {"ssl.allow.sha1.signatures"},
		{"ssl.crl.location"}, {"ssl.ocsp.responder.url"}, {"ssl.revocation.fetch"}, {"ssl.revocation.scope"}, {"ssl.revocation.soft.fail"},
	}
)

// checkNoMoreOpen returns an error if outer may admit a client that inner refuses, unless the
// operator has chosen that with another kind of login, or with a setting for outer itself.
func checkNoMoreOpen(logins *login.Snapshot, outer, inner config.Listener) error {
	v := logins.Values
	if UsesTLS(inner) && !UsesTLS(outer) {
		return fmt.Errorf("%s has no TLS; use the protocol SSL or SASL_SSL", outer.Name)
	}
	if countLogins(v, outer) < countLogins(v, inner) {
		return fmt.Errorf("%s asks for fewer logins; use the same protocol for both listeners, "+
			"and for certificates set %sssl.client.auth=required",
			outer.Name, config.ListenerPrefix(outer.Name))
	}
	name, err := missedSetting(logins, outer, inner)
	switch {
	case name == "":
		return err
	case v.Origin(name) == config.StoredForListener:
		return fmt.Errorf("the stored %s does not apply to %s; store a value for %[2]s too, with kafka-configs", name, outer.Name)
	}
	return fmt.Errorf("%s does not apply to %s; configure a value for %[2]s too, and restart the node", name, outer.Name)
}

// countLogins returns how many of SASL and a certificate a listener requires.
func countLogins(v *config.Values, l config.Listener) (count int) {
	if UsesSASL(l) {
		count++
	}
	if clientAuth(v, l) == "required" {
		count++
	}
	return count
}

// clientAuth returns "required" or "requested", or "" if a listener asks for no certificate.
func clientAuth(v *config.Values, l config.Listener) string {
	auth := strings.ToLower(tlsText(v, l, "ssl.client.auth"))
	if !UsesTLS(l) || auth == "none" {
		return ""
	}
	return auth
}

func tlsText(v *config.Values, l config.Listener, key string) string {
	text, _ := TLSSettings(func() *config.Values { return v }, l)(key)
	return strings.TrimSpace(text)
}

// missedSetting is like [login.Snapshot.MissedSetting], but also covers TLS.
func missedSetting(logins *login.Snapshot, outer, inner config.Listener) (string, error) {
	v := logins.Values
	// Without this, a setting whose provider has no value would look as if it were not set.
	if err := v.Blocked(inner); err != nil {
		return "", err
	}
	var groups [][]string
	if UsesTLS(inner) {
		groups = append(groups, handshakeKeys...)
	}
	if clientAuth(v, inner) != "" && clientAuth(v, outer) != "" {
		groups = append(groups, certificateKeys...)
	}
	for _, group := range groups {
		outerOrigin := config.ForAllListeners
		for _, key := range group {
			outerOrigin = max(outerOrigin, v.Origin(config.ListenerPrefix(outer.Name)+key))
		}
		for _, key := range group {
			name := config.ListenerPrefix(inner.Name) + key
			if tlsText(v, outer, key) != tlsText(v, inner, key) && outerOrigin < v.Origin(name) {
				return name, nil
			}
		}
	}
	if UsesSASL(outer) && UsesSASL(inner) {
		return logins.MissedSetting(outer.Name, inner.Name)
	}
	return "", nil
}

// forgottenCopy returns a stored setting about admission that was equal for both listeners, and
// changes only for the inner one, or "". The outer value was a copy that checkNoMoreOpen demanded,
// so it is no choice to keep admitting the clients of that value.
func forgottenCopy(old, next *config.Values, pair listenerPair) string {
	tlsKeys := slices.Concat(slices.Concat(handshakeKeys, certificateKeys)...)
	for key, copied := range old.StoredForListener(pair.outer) {
		has := func(v *config.Values, listener string) bool {
			text, _ := v.Text(config.ListenerPrefix(listener) + key)
			return text == copied
		}
		isAboutAdmission := slices.Contains(tlsKeys, key) || strings.Contains(key, "sasl.")
		if isAboutAdmission && has(old, pair.inner) && !has(next, pair.inner) && has(next, pair.outer) {
			return key
		}
	}
	return ""
}
