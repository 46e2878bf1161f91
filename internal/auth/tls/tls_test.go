package tls

import (
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

func props(pairs ...string) map[string]string {
	m := map[string]string{}
	for i := 0; i < len(pairs); i += 2 {
		m[pairs[i]] = pairs[i+1]
	}
	return m
}

func file(name string) string { return filepath.Join("testdata", name) }

func read(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(file(name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// handshake performs a TLS handshake, and then sends one byte from the server to the client. It
// returns each side's error.
func handshake(t *testing.T, server *Server, client *Client, host string) (serverErr, clientErr error) {
	t.Helper()
	near, far := net.Pipe()
	defer near.Close()
	defer far.Close()
	ctx, cancel := context.WithTimeout(t.Context(), kit.Patience)
	defer cancel()
	done := make(chan error, 1)
	go func() {
		conn := server.Accept(far)
		err := conn.HandshakeContext(ctx)
		if err == nil {
			_, err = conn.Write([]byte("x"))
		}
		done <- err
		far.Close()
	}()
	conn, err := client.Connect(ctx, near, host)
	if err == nil {
		_, err = io.ReadFull(conn, make([]byte, 1))
	}
	near.Close()
	return <-done, err
}

var serverStores = map[string]map[string]string{
	"keytool's PKCS12 under Java's default type": props("ssl.keystore.location", file("server.p12"), "ssl.keystore.password", "secret"),
	"PKCS12 of openssl": props("ssl.keystore.location",
		file("server-openssl.p12"), "ssl.keystore.password", "secret", "ssl.keystore.type", "PKCS12"),
	"JKS with a password for the key": props("ssl.keystore.location", file("server.jks"), "ssl.keystore.password", "storesecret",
		"ssl.key.password", "keysecret", "ssl.keystore.type", "JKS"),
	"PEM": props("ssl.keystore.location", file("server.pem"), "ssl.keystore.type", "PEM"),
	"PEM, encrypted key": props("ssl.keystore.location", file("server-encrypted.pem"),
		"ssl.keystore.type", "PEM", "ssl.key.password", "secret"),
}

var trustStores = map[string]map[string]string{
	"keytool's PKCS12":       props("ssl.truststore.location", file("trust.p12"), "ssl.truststore.password", "secret"),
	"JKS":                    props("ssl.truststore.location", file("trust.jks"), "ssl.truststore.password", "secret"),
	"JKS without a password": props("ssl.truststore.location", file("trust.jks")),
	"PEM":                    props("ssl.truststore.location", file("ca.pem"), "ssl.truststore.type", "PEM"),
}

// Every common keystore and truststore format works on both the server and the client, including
// for client certificates.
func TestEveryStoreFormatWorksAtBothEnds(t *testing.T) {
	inline := props("ssl.keystore.type", "PEM", "ssl.keystore.certificate.chain",
		read(t, "server.pem"), "ssl.keystore.key", read(t, "server.pem"))
	serverStores["in the properties"] = inline
	trustStores["in the properties"] = props("ssl.truststore.type", "PEM", "ssl.truststore.certificates", read(t, "ca.pem"))
	for keyName, keys := range serverStores {
		for trustName, trust := range trustStores {
			if keyName != "PEM" && trustName != "PEM" && !kit.Soak() {
				continue // normal runs test each format once, and soak runs every pair
			}
			t.Run(keyName+"/"+trustName, func(t *testing.T) {
				all := props("ssl.client.auth", "required")
				for _, p := range []map[string]string{keys, trust} {
					for k, v := range p {
						all[k] = v
					}
				}
				server, err := NewServer(Properties(all), slog.New(slog.DiscardHandler))
				if err != nil {
					t.Fatal(err)
				}
				client, err := NewClient(Properties(all))
				if err != nil {
					t.Fatal(err)
				}
				if serverErr, clientErr := handshake(t, server, client, "localhost"); serverErr != nil || clientErr != nil {
					t.Errorf("server: %v, client: %v", serverErr, clientErr)
				}
			})
		}
	}
}

// The error for an invalid keystore or TLS setting must name both the setting and the problem.
func TestWrongSettingsAreRefusedByName(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "empty")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		settings map[string]string
		want     string
	}{
		{props(), "ssl.keystore.location is not set"},
		{props("ssl.keystore.location", "/nowhere"), kit.NotFound},
		{props("ssl.keystore.location", empty), "the file is empty"},
		{props("ssl.keystore.location", "tls_test.go"), "neither a JKS, a PKCS12 nor a PEM file"},
		{props("ssl.keystore.location", file("server.p12"), "ssl.keystore.password", "wrong"), "wrong password"},
		{props("ssl.keystore.location", file("server.jks"), "ssl.keystore.password", "wrong"), "wrong password"},
		{props("ssl.keystore.location", file("server.jks"), "ssl.keystore.password", "storesecret"), "ssl.key.password"},
		{props("ssl.keystore.location", file("server.pem")), "ssl.keystore.type is JKS; set that to PEM"},
		{props("ssl.keystore.location", file("server.p12"), "ssl.keystore.type", "PEM"), "it is a PKCS12 file"},
		{props("ssl.keystore.location", file("server-encrypted.pem"), "ssl.keystore.type", "PEM"), "set ssl.key.password"},
		{props("ssl.keystore.location", file("server-encrypted.pem"), "ssl.keystore.type", "PEM", "ssl.key.password", "x"),
			"wrong password"},
		{props("ssl.keystore.location", file("ca.pem"), "ssl.keystore.type", "PEM"), "it holds no private key"},
		{props("ssl.keystore.certificate.chain", read(t, "ca.pem"), "ssl.keystore.key", read(t, "server.pem")),
			"does not belong to the certificate"},
		{props("ssl.keystore.location", file("trust.jks"), "ssl.keystore.password", "secret"), "it holds no private key"},
		{props("ssl.client.auth", "yes", "ssl.truststore.type", "PEM", "ssl.truststore.location", file("ca.pem")),
			"must be none, requested or required"},
		{props("ssl.enabled.protocols", "TLSv1"), "TLSv1 is not supported"},
		{props("ssl.cipher.suites", "TLS_FOO"), "TLS_FOO is not known"},
		{props("ssl.cipher.suites", "TLS_AES_128_GCM_SHA256", "ssl.enabled.protocols", "TLSv1.2"), "no suite of the protocols"},
		{props("ssl.truststore.location", file("trust.p12"), "ssl.truststore.password", "wrong"), "wrong password"},
	} {
		if _, ok := c.settings["ssl.keystore.location"]; !ok && len(c.settings) > 0 && c.settings["ssl.keystore.key"] == "" {
			c.settings["ssl.keystore.location"], c.settings["ssl.keystore.type"] = file("server.pem"), "PEM"
		}
		_, err := NewServer(Properties(c.settings), nil)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: %v; want %q", c.settings, err, c.want)
		}
	}
}

func mustServer(t *testing.T, log *kit.Buffer, settings map[string]string) *Server {
	t.Helper()
	s, err := NewServer(Properties(settings), slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func mustClient(t *testing.T, settings map[string]string) *Client {
	t.Helper()
	c, err := NewClient(Properties(settings))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// A client that cannot connect is told the cause.
func TestHandshakeErrorsNameTheCause(t *testing.T) {
	pem := props("ssl.keystore.location", file("server.pem"), "ssl.keystore.type",
		"PEM", "ssl.truststore.location", file("ca.pem"), "ssl.truststore.type", "PEM")
	server := mustServer(t, new(kit.Buffer), pem)
	trust := props("ssl.truststore.location", file("ca.pem"), "ssl.truststore.type", "PEM")
	for _, c := range []struct {
		name, host string
		settings   map[string]string
		want       string // part of the expected error; "" if the handshake must succeed
	}{
		{"the certificate's host", "localhost", trust, ""},
		{"its address", "127.0.0.1", trust, ""},
		{"another host", "example.org", trust, "connect to a name that is in the certificate"},
		{"another host, not looked at", "example.org", props("ssl.truststore.location", file("ca.pem"),
			"ssl.truststore.type", "PEM", "ssl.endpoint.identification.algorithm", ""), ""},
		{"another authority", "localhost", props(), "an authority that ssl.truststore does not have"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := handshake(t, server, mustClient(t, c.settings), c.host)
			if (err != nil) != (c.want != "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v; want %q", err, c.want)
			}
		})
	}
	t.Run("no certificate where one is required", func(t *testing.T) {
		required := props("ssl.client.auth", "required")
		for k, v := range pem {
			required[k] = v
		}
		if serverErr, clientErr := handshake(t, mustServer(t, new(kit.Buffer), required),
			mustClient(t, trust), "localhost"); serverErr == nil || clientErr == nil {
			t.Errorf("server: %v, client: %v", serverErr, clientErr)
		}
		// Before TLS 1.3 the refusal comes during the handshake.
		older := props("ssl.enabled.protocols", "TLSv1.2", "ssl.truststore.location", file("ca.pem"), "ssl.truststore.type", "PEM")
		const want = "refuses the connection: handshake failure; it may want a certificate"
		if _, err := handshake(t, mustServer(t, new(kit.Buffer), required), mustClient(t, older), "localhost"); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %q", err, want)
		}
	})
}

// When the keystore file changes, the server reloads it for new connections. If the new file is
// broken, the server keeps the previous keystore.
func TestChangedStoreIsUsedForNewConnections(t *testing.T) {
	path := filepath.Join(t.TempDir(), "server.pem")
	write := func(text string, at time.Time) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, at, at); err != nil {
			t.Fatal(err)
		}
	}
	now := time.Now()
	write(read(t, "server.pem"), now)
	var log kit.Buffer
	server := mustServer(t, &log, props("ssl.keystore.location", path, "ssl.keystore.type", "PEM"))
	first := server.current.Load()
	server.refresh(now)
	if server.current.Load() != first {
		t.Error("an unchanged store was read again")
	}
	write(read(t, "server.pem")+"\n", now.Add(time.Second))
	server.refresh(now.Add(checkEvery / 2))
	if server.current.Load() != first {
		t.Error("the store was looked at too soon")
	}
	server.refresh(now.Add(2 * checkEvery))
	second := server.current.Load()
	if second == first || !strings.Contains(log.String(), "reloaded") {
		t.Errorf("the changed store was not read: %s", log.String())
	}
	write("half a fi", now.Add(2*time.Second))
	server.refresh(now.Add(4 * checkEvery))
	if server.current.Load() != second || !strings.Contains(log.String(), "stay in force") {
		t.Errorf("a broken store is in force: %s", log.String())
	}
}
