package tls

import (
	"log/slog"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
)

func corpusFile(name string) string {
	return filepath.Join("..", "keystore", "testdata", "corpus", name)
}

// A key store file is also configured as the trust store. The server must trust only the key's own
// certificate, and not other certificates from the same CA. It must log a warning about that.
func TestKeyStoreAsTrustStoreTrustsOnlyItsOwnCertificate(t *testing.T) {
	for _, name := range []string{"openssl-default.p12", "keytool.p12", "keytool.jks", "keytool.jceks"} {
		var log kit.Buffer
		server := mustServer(t, &log, props("ssl.client.auth", "required",
			"ssl.keystore.location", corpusFile(name), "ssl.keystore.password", "secret",
			"ssl.truststore.location", corpusFile(name), "ssl.truststore.password", "secret"))
		for keys, getsIn := range map[string]bool{"plain.pem": true, "key-p384.pem": false} {
			client, err := NewClient(Properties(props("ssl.keystore.type", "PEM", "ssl.keystore.location", corpusFile(keys),
				"ssl.truststore.type", "PEM", "ssl.truststore.location", corpusFile("trust.pem"))))
			if err != nil {
				t.Fatal(err)
			}
			if serverErr, _ := handshake(t, server, client, "localhost"); (serverErr == nil) != getsIn {
				t.Errorf("%s: the client with %s gets in: %v, want %v (%v)", name, keys, serverErr == nil, getsIn, serverErr)
			}
		}
		if !strings.Contains(log.String(), "only its own certificate") {
			t.Errorf("%s: the log has no warning: %s", name, log.String())
		}
	}
}

// An empty or invalid trust store setting must cause an error. It must never fall back to the
// system's root certificates.
func TestNoFallbackToTheSystem(t *testing.T) {
	for _, c := range []struct {
		settings map[string]string
		want     string
		unused   bool // a server without client authentication must still start
	}{
		{props("ssl.truststore.location", ""), "ssl.truststore.location is empty", true},
		{props("ssl.truststore.certificates", ""), "ssl.truststore.certificates is empty", true},
		{props("ssl.truststore.password", "secret"), "ssl.truststore.location is not", true},
		{props("ssl.truststore.certificates", " \n"), "it holds no certificate", false},
		{props("ssl.truststore.location", corpusFile("keytool-trust-empty.jks")), "it holds no certificate", false},
		{props("ssl.truststore.location", corpusFile("keytool-trust.p12")), "set ssl.truststore.password", false},
		{props("ssl.truststore.location", corpusFile("missing")), kit.NotFound, false},
		{props("ssl.truststore.location", corpusFile("keytool-trust.jks"), "ssl.truststore.certificates", read(t, "ca.pem")),
			"remove one of the two", false},
	} {
		_, clientErr := NewClient(Properties(c.settings))
		all := props("ssl.keystore.type", "PEM", "ssl.keystore.location", file("server.pem"))
		maps.Copy(all, c.settings)
		if _, err := NewServer(Properties(all), slog.New(slog.DiscardHandler)); c.unused && err != nil {
			t.Errorf("%v: a server that asks for no certificate is refused: %v", c.settings, err)
		}
		all["ssl.client.auth"] = "requested"
		_, serverErr := NewServer(Properties(all), slog.New(slog.DiscardHandler))
		if clientErr == nil || !strings.Contains(clientErr.Error(), c.want) {
			t.Errorf("%v: the client's error is %v, want %q", c.settings, clientErr, c.want)
		}
		if c.unused {
			c.want = "ssl.truststore.location is empty or not set"
		}
		if serverErr == nil || !strings.Contains(serverErr.Error(), c.want) {
			t.Errorf("%v: the server's error is %v, want %q", c.settings, serverErr, c.want)
		}
	}
}
