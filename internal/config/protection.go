package config

import (
	"slices"
	"strings"
)

const kafkaSecurity = "org.apache.kafka.common.security."

// builtIn lists the standard values of the settings that select a Java class or provider. gregor
// behaves like these standard implementations. Ignoring any other value would be unsafe, because a
// custom class, such as a SPIFFE trust manager, may make additional checks.
var builtIn = map[string][]string{
	"ssl.engine.factory.class":   {kafkaSecurity + "ssl.DefaultSslEngineFactory"},
	"ssl.provider":               {"SunJSSE", "IBMJSSE2"},
	"ssl.keymanager.algorithm":   {"SunX509", "NewSunX509", "PKIX", "IbmX509", "NewIbmX509"},
	"ssl.trustmanager.algorithm": {"PKIX", "SunPKIX", "SunX509", "X509", "X.509", "IbmPKIX", "IbmX509"},
	"sasl.login.class": {
		kafkaSecurity + "authenticator.DefaultLogin", kafkaSecurity + "kerberos.KerberosLogin",
		kafkaSecurity + "oauthbearer.internals.OAuthBearerRefreshingLogin",
	},
	"sasl.client.callback.handler.class": {
		kafkaSecurity + "authenticator.SaslClientCallbackHandler", kafkaSecurity + "kerberos.KerberosClientCallbackHandler",
		kafkaSecurity + "oauthbearer.internals.OAuthBearerSaslClientCallbackHandler",
	},
	"sasl.server.callback.handler.class": {
		kafkaSecurity + "plain.internals.PlainServerCallbackHandler", kafkaSecurity + "scram.internals.ScramServerCallbackHandler",
		kafkaSecurity + "authenticator.SaslServerCallbackHandler",
	},
}

// IsBuiltIn reports whether text names one of Java's or Kafka's standard implementations for this
// key.
func (k *Key) IsBuiltIn(text string) bool {
	return slices.ContainsFunc(builtIn[k.Name], func(own string) bool { return strings.EqualFold(own, trim(text)) })
}

// CheckImplementation returns an error if an ssl.* setting selects a custom Java implementation of
// TLS, which gregor cannot load. It applies to both brokers and clients.
func CheckImplementation(name, text string) error {
	k := keyOf(name)
	if k == nil || k.Status != Used || !strings.HasPrefix(k.Name, "ssl.") ||
		builtIn[k.Name] == nil || trim(text) == "" || k.IsBuiltIn(text) {
		return nil
	}
	return verbatimError(name, "%s=%s is not supported: Java classes cannot be loaded; remove it to use the TLS that is built in",
		name, trim(text))
}

// checkProtection refuses security settings that would be silently ignored, such as a custom TLS
// implementation or a key with a wrong listener prefix.
func checkProtection(v *Values) error {
	texts := v.texts()
	for _, name := range sortedKeys(texts) {
		if err := CheckImplementation(name, texts[name]); err != nil && (v.uses(name) || v.staticProps()[name] != texts[name]) {
			return err
		}
		if meant := v.overlooked(name); meant != "" && !strings.Contains(meant, ".ssl.key") {
			return verbatimError(name, "%s would have no effect: write it as %s", name, meant)
		}
	}
	return nil
}

// overlooked detects a security setting that Kafka would ignore because its listener prefix is not
// in lower case, or is not allowed for this key. It returns the name that would work. It returns ""
// if the setting takes effect, or if ignoring it changes nothing.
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
	// A setting with a wrong listener prefix is ignored, and the unprefixed setting applies
	// instead. That is harmless if both have the same value. The exception is ssl.client.auth,
	// because SASL listeners ignore its unprefixed form.
	general, _ := v.Text(k.Name)
	if trim(general) == trim(text) && (k.Name != "ssl.client.auth" || !v.usesSASL() || strings.EqualFold(trim(text), "none")) {
		return ""
	}
	return meant
}

// prefixWarnings warns about settings that have no effect because their listener.name prefix is
// wrong or incomplete. The dangerous cases are errors instead; see checkProtection.
func prefixWarnings(v *Values) []Warning {
	var list []Warning
	for _, name := range sortedKeys(v.extra) {
		m := listenerPrefix.FindStringSubmatch(name)
		if m != nil && m[2] == "sasl.jaas.config" {
			list = append(list, Warning{
				name, "a broker does not use it: put the mechanism after the listener's name, such as listener.name." +
					m[1] + ".plain.sasl.jaas.config",
			})
		} else if meant := v.overlooked(name); meant != "" {
			list = append(list, Warning{name, "it has no effect: write it as " + meant})
		} else if why := v.listenerWarning(name); why != "" && listenerOverride(name) != nil {
			list = append(list, Warning{name, why})
		}
	}
	return list
}
