package clientconfig

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/auth/oauth"
	"gregor/internal/auth/sasl"
	"gregor/internal/config"
)

// A client either applies a security setting or refuses to run. Like Kafka's clients, it
// makes two exceptions: it ignores unknown settings, and the settings of a protocol that
// security.protocol does not enable. Both cases cause a warning.

// CheckProtection returns an error for security settings that a client cannot apply.
func CheckProtection(props map[string]string) error {
	useTLS, useSASL, err := Protocol(props)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(props)) {
		if !isOfProtocol(name, useTLS, useSASL) {
			continue
		}
		if err := config.CheckPlaceholder(props, name); err != nil {
			return err
		}
		if err := config.CheckImplementation(name, props[name]); err != nil {
			return err
		}
		if err := checkClass(props, name); err != nil {
			return err
		}
	}
	return nil
}

// isOfProtocol reports whether name is a TLS setting and TLS is in use, or a SASL setting and SASL
// is in use.
func isOfProtocol(name string, useTLS, useSASL bool) bool {
	return useTLS && strings.HasPrefix(name, "ssl.") || useSASL && strings.HasPrefix(name, "sasl.") ||
		(useTLS || useSASL) && name == "security.providers"
}

func checkClass(props map[string]string, name string) error {
	text := strings.TrimSpace(props[name])
	k := config.Lookup(config.ScopeBroker, name)
	if k == nil || text == "" || k.IsBuiltIn(text) {
		return nil
	}
	if name == oauth.LoginHandler && props["sasl.mechanism"] != sasl.OAuthBearer && !oauth.IsKnown(name, text) {
		return fmt.Errorf(
			"%s=%s is not supported, because this program cannot load Java classes; remove it to log in with what the login configuration has",
			name, text)
	}
	if k.Status != config.Refused || strings.HasPrefix(name, "sasl.oauthbearer.") && props["sasl.mechanism"] != sasl.OAuthBearer {
		return nil
	}
	return fmt.Errorf("%s is not supported: %s", name, k.Why)
}

// Unused returns the sorted names of the security settings that have a value but no effect: those
// that Kafka's clients do not know, and those of a protocol that security.protocol does not enable.
func Unused(props map[string]string) (unknown, withoutTLS, withoutSASL []string) {
	useTLS, useSASL, _ := Protocol(props)
	for _, name := range slices.Sorted(maps.Keys(props)) {
		family, _, _ := strings.Cut(strings.ToLower(strings.TrimSpace(name)), ".")
		family, _, _ = strings.Cut(family, "_")
		switch {
		case family != "ssl" && family != "sasl" && family != "security", name == "security.protocol", props[name] == "":
		case config.Lookup(config.ScopeBroker, name) == nil && !config.IsJava(name) &&
			name != "sasl.mechanism" && name != "sasl.oauthbearer.header.urlencode":
			unknown = append(unknown, name)
		case family == "ssl" && !useTLS:
			withoutTLS = append(withoutTLS, name)
		case family == "sasl" && !useSASL:
			withoutSASL = append(withoutSASL, name)
		}
	}
	return unknown, withoutTLS, withoutSASL
}
