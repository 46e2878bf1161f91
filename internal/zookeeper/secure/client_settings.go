package secure

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"gregor/internal/auth/sasl"
	"gregor/internal/auth/tls"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
)

// clientSettings pairs each TLS system property of a ZooKeeper client with the equivalent Kafka
// setting, which takes precedence (ZkConfigs.ZK_SSL_CONFIG_TO_SYSTEM_PROPERTY_MAP).
var clientSettings = []struct{ java, kafka string }{
	{"zookeeper.ssl.keyStore.location", "zookeeper.ssl.keystore.location"},
	{"zookeeper.ssl.keyStore.password", "zookeeper.ssl.keystore.password"},
	{"zookeeper.ssl.keyStore.passwordPath", ""},
	{"zookeeper.ssl.keyStore.type", "zookeeper.ssl.keystore.type"},
	{"zookeeper.ssl.trustStore.location", "zookeeper.ssl.truststore.location"},
	{"zookeeper.ssl.trustStore.password", "zookeeper.ssl.truststore.password"},
	{"zookeeper.ssl.trustStore.passwordPath", ""},
	{"zookeeper.ssl.trustStore.type", "zookeeper.ssl.truststore.type"},
	{"zookeeper.ssl.protocol", ""},
	{"zookeeper.ssl.enabledProtocols", "zookeeper.ssl.enabled.protocols"},
	{"zookeeper.ssl.ciphersuites", "zookeeper.ssl.cipher.suites"},
	{"zookeeper.ssl.hostnameVerification", hostnameKey},
	{"zookeeper.ssl.crl", "zookeeper.ssl.crl.enable"},
	{"zookeeper.ssl.ocsp", "zookeeper.ssl.ocsp.enable"},
	{"zookeeper.ssl.crl.location", ""},
	{"zookeeper.ssl.ocsp.responder.url", ""},
	{"zookeeper.ssl.revocation.scope", ""},
	{"zookeeper.ssl.revocation.soft.fail", ""},
}

const (
	enableKey   = "zookeeper.ssl.client.enable"
	hostnameKey = "zookeeper.ssl.endpoint.identification.algorithm"
)

// sockets are the accepted values of zookeeper.clientCnxnSocket. The Java client needs Netty for
// TLS; here the value has no effect.
var sockets = []string{"org.apache.zookeeper.ClientCnxnSocketNetty", "org.apache.zookeeper.ClientCnxnSocketNIO"}

// clientProperties contains the settings of a broker or tool, merged with its JVM properties.
type clientProperties map[string]string

func (p clientProperties) text(key string) string { return strings.TrimSpace(p[key]) }

func (p clientProperties) flag(key string, fallback bool) (bool, error) {
	if p.text(key) == "" {
		return fallback, nil
	}
	return strings.EqualFold(p.text(key), "true"), CheckBoolean(key, p.text(key))
}

// NewDialer loads the key store, trust store and login configuration of a client. props contains
// Kafka's settings, and the JVM options as [config.AddJava] adds them.
func NewDialer(props map[string]string) (*Dialer, error) {
	return NewLoggingDialer(props, slog.New(slog.DiscardHandler))
}

// NewLoggingDialer is like NewDialer, but logs warnings about the settings and later TLS problems.
func NewLoggingDialer(props map[string]string, log *slog.Logger) (*Dialer, error) {
	p, d := clientProperties(props), &Dialer{}
	if class := p.text("zookeeper.clientCnxnSocket"); class != "" && !slices.Contains(sockets, class) {
		return nil, fmt.Errorf("zookeeper.clientCnxnSocket=%s is not supported; remove it", class)
	}
	if err := d.readTLS(p, log); err != nil {
		return nil, err
	}
	var err error
	if d.Login, err = p.login(); err != nil {
		return nil, err
	}
	return d, nil
}

// NewToolDialer is like NewDialer, but for a command line tool. file contains the properties of the
// tool's TLS configuration file, or is nil. Passing a file enables TLS, unless the file disables
// it.
func NewToolDialer(file map[string]string, options jvm.Options) (*Dialer, error) {
	props := map[string]string{}
	if file != nil {
		props[enableKey] = "true"
		maps.Copy(props, file)
	}
	config.AddJava(props, options)
	if _, err := config.CheckJava(props, config.ZooKeeperUses(props)); err != nil {
		return nil, err
	}
	return NewDialer(props)
}

func (d *Dialer) readTLS(p clientProperties, log *slog.Logger) error {
	// Either Kafka's setting or ZooKeeper's system property turns TLS on. This matches the Java
	// client, which obeys the property even if Kafka's setting is false.
	byKafka, kafkaErr := p.flag(enableKey, false)
	byJava, javaErr := p.flag("zookeeper.client.secure", false)
	if err := errors.Join(kafkaErr, javaErr); err != nil {
		return err
	}
	if !byKafka && !byJava {
		if ssl := p.ssl(); ssl["ssl.keyStore.location"]+ssl["ssl.trustStore.location"]+ssl.revocationSources() != "" &&
			p.text(enableKey) == "" {
			const warning = "the connection to ZooKeeper is not encrypted, and the settings zookeeper.ssl.* have no effect; set " +
				enableKey + "=true"
			d.Warnings = append(d.Warnings, warning)
			log.Warn(warning)
		}
		return nil
	}
	ssl := p.ssl()
	if algorithm, set := p[hostnameKey]; set {
		switch strings.ToLower(strings.TrimSpace(algorithm)) {
		case "https":
			ssl["ssl.hostnameVerification"] = "true"
		case "", `""`, "none", "null", "false":
			ssl["ssl.hostnameVerification"] = "false"
		default: // Kafka would silently turn verification off; refuse the value instead.
			return fmt.Errorf("%s=%s: must be HTTPS, or empty to accept a certificate of another host", hostnameKey, algorithm)
		}
	}
	settings, err := TLSSettings(ssl, p)
	if err == nil {
		d.TLS, err = tls.NewLoggingClient(settings, log)
	}
	if err != nil && strings.HasPrefix(err.Error(), "ssl.") {
		return fmt.Errorf("TLS to ZooKeeper: zookeeper.%w", err)
	}
	if err != nil {
		return fmt.Errorf("TLS to ZooKeeper: %w", err)
	}
	for _, warning := range d.TLS.Warnings() {
		d.Warnings = append(d.Warnings, "TLS to ZooKeeper: "+warning)
	}
	d.certificate = ssl["ssl.keyStore.location"] != ""
	return nil
}

func (p clientProperties) ssl() SSL {
	ssl := SSL{sha1Key: p.text(sha1Key)}
	for _, s := range clientSettings {
		key := s.kafka
		if _, set := p[key]; !set || key == "" {
			key = s.java
		}
		ssl[strings.TrimPrefix(s.java, "zookeeper.")] = p.text(key)
	}
	return ssl
}

// login returns the user and password of a client, or nil if it does not log in.
func (p clientProperties) login() (*sasl.Credentials, error) {
	if on, err := p.flag("zookeeper.sasl.client", true); !on || err != nil {
		return nil, err
	}
	c, err := p.credentials()
	if err != nil || c == nil {
		return nil, err
	}
	if fips, _ := p.flag("zookeeper.fips-mode", false); fips {
		return nil, errors.New(
			"zookeeper.fips-mode=true forbids the login at ZooKeeper, which uses DIGEST-MD5; remove one of them; a certificate can own the znodes too")
	}
	return c, nil
}
