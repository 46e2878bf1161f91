package zookeeper

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/config/jvm"
	"gregor/internal/zookeeper/secure"
	"gregor/test/kit"
)

func kafkaOpts(text string) jvm.Options {
	return jvm.Read(jvm.ZooKeeperServer, func(name string) string { return map[string]string{"KAFKA_OPTS": text}[name] })
}

func parseWith(text, options string) (*Config, error) {
	props := map[string]string{"dataDir": "/a", "clientPort": "1"}
	for line := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(line, "=")
		props[key] = value
	}
	return ParseProperties(props, kafkaOpts(options))
}

// The server refuses to start if a security setting would have no effect, for example because it is
// misspelled. Other ineffective settings are tolerated.
func TestProtectionIsNotDropped(t *testing.T) {
	for _, c := range []struct{ text, options, want string }{
		{"sessionRequireClientSASLAuth=yes", "", "must be true or false"},
		{"", "-Dzookeeper.enforce.auth.enabled=1", "must be true or false"},
		{"zookeeper.sessionRequireClientSASLAuth=true", "", "write sessionRequireClientSASLAuth"},
		{"sessionRequireClientSaslAuth=true", "", "write sessionRequireClientSASLAuth"},
		{"zookeeper.ssl.crl=true", "", "write ssl.crl"},
		{"", "-DrequireClientAuthScheme=sasl", "write -Dzookeeper.requireClientAuthScheme"},
		{"", "-Dzookeeper.audit.enable=true", "there is no audit log"},
		{"", "-Dzookeeper.authProvider.1=com.example.Provider", "authProvider.1"},
		{"metricsProvider.ssl.keyStore.location=/a", "", "served without TLS"},
		{"SASLAuthenticationProvider.superPassword=${SUPER_PASSWORD}", "", "placeholder ${SUPER_PASSWORD}"},
		{"secureClientPort=2", "-Djava.security.properties=/none", "cannot be read"},
		{"zookeeper.sessionRequireClientSASLAuth=false zookeeper.set.acl=true",
			"-Dzookeeper.log.dir=/a -Dzookeeper.client.secure=true", ""},
		{"requireClientAuthScheme=sasl", "-DrequireClientAuthScheme=sasl", ""},
		{"authProvider.1=" + digestProvider +
			" ssl.sslProvider=OPENSSL ssl.allowReverseDnsLookup=false fips-mode=true sslQuorum=true quorum.auth.enableSasl=true", "", ""},
	} {
		_, err := parseWith(c.text, c.options)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %s: the error is %v, want %q", c.text, c.options, err, c.want)
		}
	}
}

// The server reads system properties from each of the JVM's environment variables. That includes
// properties without the "zookeeper." prefix, and quoted values with spaces.
func TestSystemPropertiesConfigureTheServer(t *testing.T) {
	c, err := ParseProperties(map[string]string{"dataDir": "/a", "clientPort": "1", "requireClientAuthScheme": "digest"},
		jvm.Read(jvm.ZooKeeperServer, func(name string) string {
			return map[string]string{
				"SERVER_JVMFLAGS":   "-Dzookeeper.enforce.auth.enabled=true -Dzookeeper.enforce.auth.schemes=x509",
				"JAVA_TOOL_OPTIONS": `-Djute.maxbuffer=5000 "-Dzookeeper.4lw.commands.whitelist=ruok, stat"`,
			}[name]
		}))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(c.Secure.RequiredSchemes, []string{"x509"}) ||
		c.MaxBufferBytes != 5000 || !slices.Equal(c.Whitelist, []string{"ruok", "stat"}) {
		t.Errorf("%+v", c)
	}
}

// With ssl.crl or ssl.ocsp, both the server and the client must reject a certificate whose
// revocation status is unknown.
func TestUnknownRevocationStatusIsRefused(t *testing.T) {
	ca := kit.NewAuthority(t)
	keys := ca.Issue("app", tomorrow())
	unchecked := secureServer(t, ca)
	for _, key := range []string{"ssl.crl", "ssl.ocsp"} {
		ts := secureServer(t, ca, func(c *Config) { c.Secure.SSL[key] = "true" })
		if _, err := connect(t, ts.SecureAddr(), tlsDialer(t, ca.File, keys)); err == nil {
			t.Errorf("a client gets into a server with %s", key)
		}
		for _, name := range []string{"zookeeper." + key, "zookeeper." + key + ".enable"} {
			d, err := secure.NewDialer(map[string]string{
				"zookeeper.ssl.client.enable": "true", "zookeeper.ssl.truststore.location": ca.File,
				"zookeeper.ssl.keystore.location": keys, name: "true",
			})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := connect(t, unchecked.SecureAddr(), d); err == nil || !strings.Contains(err.Error(), "revo") {
				t.Errorf("a client with %s: %v", name, err)
			}
		}
	}
}

// The client reads its TLS settings from ZooKeeper's Java system properties. Invalid or unsupported
// settings cause an error.
func TestClientPropertiesConfigureTLS(t *testing.T) {
	ca := kit.NewAuthority(t)
	ts := secureServer(t, ca)
	tls := fmt.Sprintf("-Dzookeeper.client.secure=true -Dzookeeper.ssl.trustStore.location=%s -Dzookeeper.ssl.keyStore.location=%s ",
		ca.File, ca.Issue("app", tomorrow()))
	login := filepath.Join(t.TempDir(), "jaas.conf")
	text := "\ufeffClient {\r\n org.apache.kafka.common.security.plain.PlainLoginModule required username=\"alice\" password=\"${secret}\";\r\n};"
	if err := os.WriteFile(login, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	withLogin := tls + "-Djava.security.auth.login.config=" + login + " "
	foreign := kit.NewAuthority(t).File
	for _, c := range []struct {
		file          map[string]string
		options, want string
	}{
		{nil, tls, ""},
		{nil, withLogin + "-Dsecret=alice-secret", ""},
		{map[string]string{"zookeeper.ssl.client.enable": "false"}, tls, ""},
		{map[string]string{"zookeeper.ssl.truststore.location": foreign}, tls, "an authority that is not trusted"},
		{map[string]string{"zookeeper.ssl.client.enable": "yes"}, "", "must be true or false"},
		{map[string]string{"zookeeper.ssl.endpoint.identification.algorithm": "true"}, tls, "must be HTTPS"},
		{nil, tls + "-Dzookeeper.ssl.trustStore.passwordPath=/none", "passwordPath"},
		{nil, tls + "-Dzookeeper.ssl.context.supplier.class=a.B", "cannot load Java classes"},
		{nil, withLogin, "${secret}"},
		{nil, withLogin + "-Dsecret=alice-secret -Dzookeeper.fips-mode=true", "DIGEST-MD5"},
		{nil, tls + "-Dzookeeper.sasl.clientconfig=Other", "zookeeper.sasl.clientconfig=Other"},
	} {
		d, err := secure.NewToolDialer(c.file, kafkaOpts(c.options))
		if err == nil {
			_, err = connect(t, ts.SecureAddr(), d)
		}
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v %s: the error is %v, want %q", c.file, c.options, err, c.want)
		}
	}
	if d, err := secure.NewDialer(map[string]string{"zookeeper.ssl.truststore.location": ca.File}); err != nil || len(d.Warnings) != 1 {
		t.Errorf("stores without TLS: %+v, %v, want a warning", d, err)
	}
}

// The server must close a new connection if it already has MaxCnxns connections.
func TestMaxCnxnsLimitsConnections(t *testing.T) {
	ts := newServer(t, func(c *Config) { c.MaxCnxns = 1 })
	if _, err := connect(t, ts.Addr(), &secure.Dialer{}); err != nil {
		t.Fatal(err)
	}
	if _, err := connect(t, ts.Addr(), &secure.Dialer{}); err == nil {
		t.Error("a second client gets in")
	}
}
