package container

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/cli/container/images"
)

const clientAuthVariable = "KAFKA_TLS_CLIENT_AUTH"

// addStores configures the key store and the trust store from the files mounted in the container.
// Unlike Apache Kafka, Bitnami's image requires client certificates by default.
func (b *bitnami) addStores() error {
	if err := b.addClientAuth(); err != nil {
		return err
	}
	if !slices.ContainsFunc(b.listeners(), listener.usesTLS) {
		b.warnUnused("no listener has the protocol SSL or SASL_SSL",
			"KAFKA_TLS_TYPE", "KAFKA_TLS_TRUSTSTORE_FILE", "KAFKA_CERTIFICATE_PASSWORD")
		return nil
	}
	kind, err := b.oneOf("KAFKA_TLS_TYPE", "JKS", "PEM")
	if err != nil {
		return err
	}
	if err := b.addKeyStore(kind); err != nil {
		return err
	}
	if err := b.addTrustStore(kind); err != nil {
		return err
	}
	const variable = "KAFKA_CERTIFICATE_PASSWORD"
	if password := b.env[variable]; password != "" {
		b.setDefault("ssl.key.password", password, variable)
		for _, store := range []string{"ssl.keystore", "ssl.truststore"} {
			if !strings.EqualFold(b.Properties[store+".type"], "PEM") {
				b.setDefault(store+".password", password, variable)
			}
		}
	}
	return nil
}

// addClientAuth sets ssl.client.auth from the environment. KAFKA_TLS_CLIENT_AUTH gives the default,
// and KAFKA_TLS_<NAME>_CLIENT_AUTH gives the value for one listener.
func (b *bitnami) addClientAuth() error {
	secured := slices.DeleteFunc(b.listeners(), func(l listener) bool { return !l.usesTLS() })
	for _, variable := range sortedNames(b.env) {
		if !strings.HasPrefix(variable, "KAFKA_TLS_") || !strings.HasSuffix(variable, "_AUTH") || b.env[variable] == "" {
			continue
		}
		auth, err := b.oneOf(variable, "required", "requested", "none")
		if err != nil {
			return err
		}
		isFor := func(l listener) bool { return variable == "KAFKA_TLS_"+l.name+"_CLIENT_AUTH" }
		ofOtherNodes := b.listenersIn(b.Properties["listener.security.protocol.map"])
		switch i := slices.IndexFunc(secured, isFor); {
		case variable == clientAuthVariable && len(secured) > 0:
			err = b.addAuth("ssl.client.auth", auth, variable)
		case i >= 0:
			err = b.addAuth(secured[i].prefix()+"ssl.client.auth", auth, variable)
		case auth != "required" || b.isOnlyController() ||
			slices.ContainsFunc(ofOtherNodes, func(l listener) bool { return isFor(l) && l.usesTLS() }):
			b.warnUnused("this node has no such listener with TLS", variable)
		default:
			return fmt.Errorf("%s requires certificates, but there is no such listener with TLS: give a listener NAME the protocol SSL in "+
				"KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP and set %s or KAFKA_TLS_NAME_CLIENT_AUTH, or remove the variable",
				variable, clientAuthVariable)
		}
		if err != nil {
			return err
		}
	}
	if slices.ContainsFunc(secured, func(l listener) bool { return !l.usesSASL() }) && !b.hasFile {
		b.setDefault("ssl.client.auth", "required", "")
	}
	return nil
}

// addAuth sets an ssl.client.auth property to auth, the value of the named environment variable. It
// keeps an existing value that is at least as strict.
func (b *bitnami) addAuth(key, auth, variable string) error {
	if auth == "none" || strings.EqualFold(strings.TrimSpace(b.Properties[key]), "required") {
		b.setDefault(key, auth, variable)
		return nil
	}
	return b.require(key, auth, variable)
}

func (b *bitnami) isOnlyController() bool {
	return strings.TrimSpace(b.Properties["process.roles"]) == "controller"
}

// setsAny reports whether each listener l for which needs(l) is true has at least one of the given
// settings, either globally or with the listener's prefix.
func (b *bitnami) setsAny(needs func(listener) bool, keys ...string) bool {
	return !slices.ContainsFunc(b.listeners(), func(l listener) bool {
		return needs(l) && !slices.ContainsFunc(keys, func(key string) bool {
			return b.Properties[key] != "" || b.Properties[l.prefix()+key] != ""
		})
	})
}

func (b *bitnami) addKeyStore(kind string) error {
	if b.setsAny(listener.usesTLS, "ssl.keystore.location", "ssl.keystore.key") {
		return nil
	}
	if kind == "JKS" {
		path := b.findBitnami("certs/kafka.keystore.jks")
		if path == "" {
			return notMounted("kafka.keystore.jks", "or set KAFKA_TLS_TYPE=PEM or KAFKA_CFG_SSL_KEYSTORE_LOCATION")
		}
		b.setDefault("ssl.keystore.location", path, "")
		return nil
	}
	for _, part := range []struct{ file, key string }{
		{"kafka.keystore.pem", "ssl.keystore.certificate.chain"},
		{"kafka.keystore.key", "ssl.keystore.key"},
	} {
		path := b.findBitnami("certs/" + part.file)
		if path == "" {
			return notMounted(part.file, "or set KAFKA_CFG_SSL_KEYSTORE_LOCATION")
		}
		text, err := readSecret(path)
		if err != nil {
			return err
		}
		b.setDefault(part.key, text, path)
	}
	b.setDefault("ssl.keystore.type", kind, "KAFKA_TLS_TYPE")
	return nil
}

func (b *bitnami) addTrustStore(kind string) error {
	const variable = "KAFKA_TLS_TRUSTSTORE_FILE"
	keys := []string{"ssl.truststore.location", "ssl.truststore.certificates"}
	if b.setsAny(listener.usesTLS, keys...) {
		return nil
	}
	file := "kafka.truststore." + strings.ToLower(kind)
	if path := b.trustStore(variable, file); path != "" {
		b.setDefault("ssl.truststore.location", path, variable)
		b.setDefault("ssl.truststore.type", kind, "KAFKA_TLS_TYPE")
		return nil
	}
	// Client authentication requires a trust store. Without one, a certificate from any public CA
	// would be accepted.
	asksForCertificates := func(l listener) bool {
		auth := b.Properties[l.prefix()+"ssl.client.auth"]
		if !l.usesSASL() {
			auth = cmp.Or(auth, b.Properties["ssl.client.auth"])
		}
		return l.usesTLS() && strings.HasPrefix(strings.ToLower(strings.TrimSpace(auth)), "req")
	}
	if !b.hasFile && !b.setsAny(asksForCertificates, keys...) {
		return notMounted(file, "or set "+variable+"; clients need certificates unless "+clientAuthVariable+" is none")
	}
	return nil
}

// trustStore returns the path of a trust store, from the named environment variable. If that is
// unset, it looks for the given file among the mounted certificates, and returns "" if it is not
// there.
func (b *bitnami) trustStore(variable, file string) string {
	path := b.env[variable]
	if path == "" {
		return b.findBitnami("certs/" + file)
	}
	if mounted := b.mounted(path); mounted != path {
		return mounted
	}
	return b.path(path)
}

func notMounted(file, otherwise string) error {
	return fmt.Errorf("the variables of Bitnami's image ask for TLS, but %s is missing: mount it in %s/certs, %s",
		file, images.BitnamiConfigDir, otherwise)
}
