package e2e

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

// TestToolsNameWhatIsWrongWithSecurity has real tools connect with one mistake each. The first line of the error must say which.
func TestToolsNameWhatIsWrongWithSecurity(t *testing.T) {
	if kit.Apache() {
		t.Skip("of our tools")
	}
	dir := t.TempDir()
	now := time.Now()
	ca, good := certificates(t, dir, "localhost", now.Add(time.Hour))
	_, expired := certificates(t, dir, "localhost", now.Add(-time.Hour))
	_, other := certificates(t, dir, "kafka9", now.Add(time.Hour))
	port := kit.FreePorts(t, 6)
	listeners, protocols, extra := []string{}, []string{}, []string{}
	at := map[string]string{}
	for i, l := range []struct{ name, protocol, store string }{
		{"OPEN", "PLAINTEXT", ""}, {"SAFE", "SSL", good}, {"LOGIN", "SASL_SSL", good}, {"EXPIRED", "SSL", expired}, {"OTHER", "SSL", other},
	} {
		at[l.name] = fmt.Sprintf("localhost:%d", port+i)
		listeners, protocols = append(listeners, l.name+"://"+at[l.name]), append(protocols, l.name+":"+l.protocol)
		if l.store != "" {
			extra = append(extra, "listener.name."+strings.ToLower(l.name)+".ssl.keystore.type=PEM", "listener.name."+strings.ToLower(l.name)+".ssl.keystore.location="+l.store)
		}
	}
	kit.Start(t, kit.Options{Port: port, Extra: append(extra, "listeners="+strings.Join(listeners, ","), "listener.security.protocol.map="+strings.Join(protocols, ","),
		"inter.broker.listener.name=OPEN", "sasl.enabled.mechanisms=PLAIN",
		`listener.name.login.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="alice-secret";`)})

	trust := func(file string) string { return "ssl.truststore.type=PEM\nssl.truststore.location=" + file + "\n" }
	login := func(mechanism, password string) string {
		return "security.protocol=SASL_SSL\nsasl.mechanism=" + mechanism + "\n" + trust(ca) +
			`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="` + password + `";` + "\n"
	}
	stranger, _ := certificates(t, dir, "localhost", now.Add(time.Hour))
	for _, c := range []struct{ name, listener, config, want string }{
		{"right", "LOGIN", login("PLAIN", "alice-secret"), ""},
		{"wrong password", "LOGIN", login("PLAIN", "a-wrong-secret"), "Authentication failed: Invalid username or password"},
		{"unknown mechanism", "LOGIN", login("SCRAM-SHA-512", "alice-secret"), "does not have the SASL mechanism"},
		{"certificate for another host", "OTHER", "security.protocol=SSL\n" + trust(other), "kafka9"},
		{"expired certificate", "EXPIRED", "security.protocol=SSL\n" + trust(expired), "expired"},
		{"unknown authority", "SAFE", "security.protocol=SSL\n" + trust(stranger), "authority"},
		{"TLS on a plaintext port", "OPEN", "security.protocol=SSL\n" + trust(ca), "this port does not use TLS"},
		{"plaintext on a TLS port", "SAFE", "security.protocol=PLAINTEXT\n", "the listener uses TLS"},
		{"SASL without TLS on a port with it", "LOGIN", strings.Replace(login("PLAIN", "alice-secret"), "SASL_SSL", "SASL_PLAINTEXT", 1), "the listener uses TLS"},
		{"no login on a port with SASL", "LOGIN", "security.protocol=SSL\n" + trust(ca), "SASL"},
		{"a login on a port without SASL", "SAFE", login("PLAIN", "alice-secret"), "does not support SASL"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			config := filepath.Join(t.TempDir(), "client.properties")
			if err := os.WriteFile(config, []byte(c.config+"default.api.timeout.ms=8000\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			for _, args := range [][]string{
				{"topics", "--list"}, {"console-producer", "--topic", "t"}, {"console-consumer", "--topic", "t", "--from-beginning"},
			} {
				if c.want == "" && args[0] != "topics" {
					continue
				}
				ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
				defer cancel()
				r := kit.Tool(ctx, t, "a record\n", args[0], append(args[1:], "--bootstrap-server", at[c.listener], "--command-config", config)...)
				text := strings.TrimSpace(r.Stdout + r.Stderr)
				first, _, _ := strings.Cut(strings.TrimPrefix(text, "Processed a total of 0 messages\n"), "\n")
				if (r.Code == 0) != (c.want == "") || !strings.Contains(first, c.want) || strings.Contains(text, "-secret") {
					t.Errorf("%s: exit code %d:\n%s", args[0], r.Code, text)
				}
			}
		})
	}
}

// certificates makes an authority and a store with a key and a certificate for a host, and returns the file of each. The store has the
// authority, too.
func certificates(t *testing.T, dir, host string, until time.Time) (ca, store string) {
	t.Helper()
	var parent *x509.Certificate
	var signer *ecdsa.PrivateKey
	var text []byte
	for i, template := range []*x509.Certificate{
		{Subject: pkix.Name{CommonName: "authority"}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign, NotAfter: time.Now().Add(time.Hour)},
		{Subject: pkix.Name{CommonName: "broker"}, DNSNames: []string{host}, KeyUsage: x509.KeyUsageDigitalSignature, NotAfter: until},
	} {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		template.SerialNumber, template.NotBefore = big.NewInt(time.Now().UnixNano()+int64(i)), time.Now().Add(-2*time.Hour)
		if i == 0 {
			parent, signer = template, key
		}
		raw, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
		if err != nil {
			t.Fatal(err)
		}
		cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: raw})
		if i == 0 {
			if parent, err = x509.ParseCertificate(raw); err != nil {
				t.Fatal(err)
			}
			text = cert
			ca = write(t, dir, cert)
			continue
		}
		pkcs8, err := x509.MarshalPKCS8PrivateKey(key)
		if err != nil {
			t.Fatal(err)
		}
		store = write(t, dir, append(append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8}), cert...), text...))
	}
	return ca, store
}

func write(t *testing.T, dir string, text []byte) string {
	t.Helper()
	f, err := os.CreateTemp(dir, "*.pem")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.Write(text); err != nil {
		t.Fatal(err)
	}
	return f.Name()
}
