package security

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

// The broker must start with TLS settings that are valid in Kafka, and must honour Java's TLS
// options. When it refuses a connection, its log and the tools must name the cause.
func TestTLSAsPeopleSetItUp(t *testing.T) {
	t.Parallel()
	ca, public := issue(t, nil, "company"), issue(t, nil, "public")
	sha1 := func(c *x509.Certificate) { c.SignatureAlgorithm = x509.ECDSAWithSHA1 }
	app, old := issue(t, ca, "app"), issue(t, ca, "old", sha1)
	usual := mutualTLS(t, issue(t, ca, "kafka"), ca)
	with := func(more ...string) []string { return slices.Concat(usual, more) }
	b := setup{
		listeners: []listener{
			{"LISTS", "SSL", with("ssl.enabled.protocols=TLSv1.3,TLSv1.1",
				"ssl.cipher.suites=TLS_AES_256_GCM_SHA384,TLS_DHE_RSA_WITH_AES_256_GCM_SHA384")},
			{"OLD", "SSL", append(mutualTLS(t, issue(t, ca, "kafka", sha1), ca), "ssl.allow.sha1.signatures=true")},
			{"JAVA", "SSL", append(slices.Clone(usual[:3]), "ssl.client.auth=REQUIRED")},
			{"LOGIN", "SASL_SSL", with("ssl.principal.mapping.rules=RULE:^CN=(.*),OU=nodes$/$1/", "sasl.enabled.mechanisms=PLAIN",
				"plain.sasl.jaas.config="+plainModule+` required user_ann="secret";`)},
		},
		env: []string{
			"SSL_CERT_FILE=" + writeFile(t, "system.pem", public.certPEM()),
			"KAFKA_OPTS=-Djavax.net.ssl.trustStore=" + writeFile(t, "java.pem", ca.certPEM()) +
				" -Djava.security.properties=" + writeFile(t, "java.security",
				"jdk.tls.disabledAlgorithms=SSLv3, TLSv1, \\\n    TLSv1.2\n"),
		},
	}.start(t)

	getsIn(t, "lists with old entries", b.enter("LISTS", app.client(), nil))
	kit.AwaitMatch(t, b.log, `WARN.*TLSv1.1 is not supported.*listener=LISTS`)
	staysOut(t, "SHA-1", b.enter("LISTS", old.client(), nil))
	kit.AwaitMatch(t, b.log, `signed with SHA-1.*ssl.allow.sha1.signatures=true.*127\.0\.0\.1.*CN=old`)
	getsIn(t, "SHA-1 where it is allowed", b.enter("OLD", old.client(), nil))
	getsIn(t, "a certificate without a rule, and a login", b.enter("LOGIN", app.client(), password("ann", "secret")))
	getsIn(t, "an authority of Java's trust store", b.enter("JAVA", app.client(), nil))
	staysOut(t, "an authority of the system", b.enter("JAVA", issue(t, public, "stranger").client(), nil))
	older := app.client()
	older.MaxVersion = tls.VersionTLS12
	staysOut(t, "a disabled protocol", b.enter("JAVA", older, nil))

	if got := strings.Count(b.log(), "TLSv1.1 is not supported"); got != 1 {
		t.Errorf("the log has the warning %d times, want once", got)
	}

	tool := func(more ...string) (string, error) {
		settings := slices.Concat(usual[1:3], []string{"security.protocol=SSL", "ssl.enabled.protocols=TLSv1,TLSv1.3"}, more)
		file := writeFile(t, "client.properties", strings.Join(settings, "\n"))
		out, err := b.command("topics", "--list", "--bootstrap-server", b.addr["OLD"], "--command-config", file).CombinedOutput()
		return string(out), err
	}
	if out, err := tool(); err == nil || !strings.Contains(out, "set ssl.allow.sha1.signatures=true") {
		t.Errorf("a tool at a broker with SHA-1: got %v and %q, want a refusal that names the setting", err, out)
	}
	if out, err := tool("ssl.allow.sha1.signatures=true"); err != nil || strings.Count(out, "TLSv1 is not supported") != 1 {
		t.Errorf("a tool that allows SHA-1: got %v and %q, want one warning of the protocol", err, out)
	}
}

// A node refuses a keystore that the other nodes would not trust. The CA can be replaced in three
// steps: trust both CAs, switch the keystore, and stop trusting the old CA.
func TestStoresBetweenNodes(t *testing.T) {
	t.Parallel()
	ca, next := issue(t, nil, "company"), issue(t, nil, "next")
	ofNext := issue(t, next, "kafka")
	stores := mutualTLS(t, issue(t, ca, "kafka"), ca)
	web := freeAddr(t)
	b := setup{
		listeners:  []listener{{"NODES", "SSL", nil}},
		controller: "SSL",
		settings:   append(stores, "inter.broker.listener.name=NODES", "web.listener=https://"+web),
	}.start(t)
	newKeys := writeFile(t, "next.pem", ofNext.keyPEM()+ofNext.certPEM())
	for _, name := range []string{"nodes", "controller"} {
		err := b.alter("listener.name." + name + ".ssl.keystore.location=" + newKeys)
		if err == nil || !strings.Contains(err.Error(), "first add the new one to the trust stores") {
			t.Errorf("an untrusted key store for %s: the error is %v, want one with the right order", name, err)
		}
	}

	// Replace the trust store file. The node must reload it even though no client connects.
	_, trustFile, _ := strings.Cut(stores[len(stores)-1], "=")
	both := writeFile(t, "both.pem", ca.certPEM()+next.certPEM())
	if err := os.Rename(both, trustFile); err != nil {
		t.Fatal(err)
	}
	kit.AwaitMatch(t, b.log, `reloaded.*listener=CONTROLLER`)
	onlyNext := writeFile(t, "next-ca.pem", next.certPEM())
	for _, step := range []string{"ssl.keystore.location=" + newKeys, "ssl.truststore.location=" + onlyNext} {
		// Retry, because the broker may still be applying the previous change in the background.
		kit.Eventually(t, func() error { return b.alter("listener.name.nodes." + step) })
	}
	kit.Eventually(t, func() error {
		if b.enter("NODES", issue(t, ca, "kafka").client(), nil) == nil {
			return errors.New("a node of the old authority gets in")
		}
		return nil
	})
	getsIn(t, "a node of the new authority", b.enter("NODES", ofNext.client(), nil))

	// Unlike the listeners between nodes, the web listener may use a certificate from any CA.
	if err := b.alter("listener.name.web.ssl.keystore.location=" + newKeys); err != nil {
		t.Fatal(err)
	}
	kit.Eventually(t, func() error {
		conn, err := tls.Dial("tcp", web, &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			return err
		}
		defer conn.Close()
		if !conn.ConnectionState().PeerCertificates[0].Equal(ofNext.cert) {
			return errors.New("the web listener shows its old certificate")
		}
		return nil
	})
}
