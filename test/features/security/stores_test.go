package security

import (
	"crypto"
	"crypto/tls"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit/corpus"
)

// A real broker loads keystores and truststores from settings as people write them, for example
// with a trailing space or an umlaut in the password. The file formats themselves are tested in
// package keystore.
func TestStoresInProperties(t *testing.T) {
	t.Parallel()
	at := func(name string) string { return filepath.Join(corpus.Dir(), name) }
	store := func(name, password string) []string {
		return []string{"ssl.keystore.location=" + at(name), "ssl.keystore.password=" + password}
	}
	continued := func(text string) string { return strings.ReplaceAll(strings.TrimSpace(text), "\n", " \\\n  ") }
	authority := issue(t, nil, "company")
	own, client := issue(t, authority, "kafka"), issue(t, authority, "app")
	passwordDir := filepath.Dir(writeFile(t, "password", "secret\n"))
	open := []listener{
		{"BLANK", "SSL", store("openssl-default.p12", "secret ")},
		{"NEWLINE", "SSL", store("openssl-legacy.p12", "${dir:"+passwordDir+":password}")},
		{"ESCAPED_UMLAUT", "SSL", store("keytool-umlaut.jks", `geh\u00e4im`)},
		{"UMLAUT", "SSL", store("openssl-umlaut.p12", "gehäim")},
		{"TWO_KEYS", "SSL", store("keytool-all.p12", "secret")},
		{"CONTINUED", "SSL", []string{
			"ssl.client.auth=required", "ssl.keystore.type=PEM", "ssl.truststore.type=PEM",
			"ssl.keystore.key=" + continued(own.keyPEM()),
			"ssl.keystore.certificate.chain=" + continued(own.certPEM()+authority.certPEM()),
			"ssl.truststore.certificates=" + continued(authority.certPEM()),
		}},
	}
	negative := listener{"NEGATIVE", "SSL", append(store("keytool.jks", "secret"),
		"ssl.client.auth=required", "ssl.truststore.type=PEM", "ssl.truststore.location="+at("trust-negative-serial.pem"))}
	b := setup{
		listeners: append(open, negative),
		settings: []string{
			"config.providers=dir", "config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider",
		},
	}.start(t)
	for _, l := range open {
		getsIn(t, "the client of "+l.name, b.enter(l.name, client.client(), nil))
	}

	text, err := os.ReadFile(at("key-negative-serial.pem"))
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(text, text)
	if err != nil {
		t.Fatal(err)
	}
	old := &identity{pair.Leaf, pair.PrivateKey.(crypto.Signer)}
	getsIn(t, "a client with a negative serial number", b.enter("NEGATIVE", old.client(), nil))
	staysOut(t, "a client of another authority", b.enter("NEGATIVE", client.client(), nil))
}
