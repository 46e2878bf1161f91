package config

import (
	"slices"
	"strings"
)

// builtIn lists, for the settings that choose a Java implementation of TLS, the values that mean Java's or Kafka's own. The built-in
// TLS does what those do. Any other may check more, such as a trust manager for SPIFFE or a provider in FIPS mode.
func builtIn(key string) []string {
	switch key {
	case "ssl.engine.factory.class":
		return []string{"org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"}
	case "ssl.provider":
		return []string{"SunJSSE", "IBMJSSE2"}
	case "ssl.keymanager.algorithm":
		return []string{"SunX509", "NewSunX509", "PKIX", "IbmX509", "NewIbmX509"}
	case "ssl.trustmanager.algorithm":
		return []string{"PKIX", "SunPKIX", "SunX509", "X509", "X.509", "IbmPKIX", "IbmX509"}
	}
	return nil
}

// CheckImplementation refuses a setting of a broker or a client that asks for another implementation of TLS.
func CheckImplementation(name, text string) error {
	k := keyOf(name)
	if k == nil {
		return nil
	}
	accepted := builtIn(k.Name)
	text = trim(text)
	if accepted == nil || text == "" || slices.ContainsFunc(accepted, func(a string) bool { return strings.EqualFold(a, text) }) {
		return nil
	}
	return whole(name, "%s=%s is not supported: Java classes cannot be loaded; remove it to use the TLS that is built in", name, text)
}

// checkProtection refuses settings that ask for protection and would have no effect.
func checkProtection(v *Values) error {
	texts := v.texts()
	for _, name := range sortedKeys(texts) {
		if err := CheckImplementation(name, texts[name]); err != nil && (v.uses(name) || v.staticProps()[name] != texts[name]) {
			return err
		}
		if meant := v.overlooked(name); meant != "" && !strings.Contains(meant, ".ssl.key") {
			return whole(name, "%s would have no effect: write it as %s", name, meant)
		}
	}
	return nil
}

// overlooked returns the right name of a security setting that Kafka ignores because of its prefix, or "" if nothing is lost.
func (v *Values) overlooked(name string) (meant string) {
	k := listenerOverride(name)
	if k == nil {
		return ""
	}
	text, _ := v.Text(name)
	if k.Name == authorizerKey && trim(text) != "" && !v.HasAuthorizer() {
		return authorizerKey
	}
	meant = strings.ToLower(name)
	if _, set := v.Text(meant); set || !k.isOfListeners() || k.Status != Used || !v.uses(meant) {
		return ""
	}
	// Without its own setting a listener has the general one. But that is not so for a listener with SASL and ssl.client.auth.
	general, _ := v.Text(k.Name)
	if trim(general) == trim(text) && (k.Name != "ssl.client.auth" || !v.usesSASL() || strings.EqualFold(trim(text), "none")) {
		return ""
	}
	return meant
}

// prefixWarnings are about the settings that Kafka ignores because of their prefix, where that lets nobody in.
func prefixWarnings(v *Values) []Warning {
	var list []Warning
	for _, name := range sortedKeys(v.extra) {
		m := listenerPrefix.FindStringSubmatch(name)
		if m != nil && m[2] == "sasl.jaas.config" {
			list = append(list, Warning{name, "a broker does not use it: put the mechanism after the listener's name, such as listener.name." + m[1] + ".plain.sasl.jaas.config"})
		} else if meant := v.overlooked(name); meant != "" {
			list = append(list, Warning{name, "it has no effect: write it as " + meant})
		}
	}
	return list
}
