package tls

import (
	"crypto/x509"
	"errors"
	"net"
	"testing"
	"time"

	"gregor/test/kit"
)

// pemStores returns the settings for a PEM key store and a PEM trust store. Further arguments are
// the keys and values of extra settings.
func pemStores(keyStore, trustStore string, more ...string) map[string]string {
	return props(append(more,
		"ssl.keystore.type", "PEM", "ssl.keystore.location", keyStore,
		"ssl.truststore.type", "PEM", "ssl.truststore.location", trustStore)...)
}

// handshakeOverTCP runs a TLS handshake, and returns each side's error. It uses TCP because an
// unbuffered pipe would deadlock if one side sent an alert while the other was still writing.
func handshakeOverTCP(t *testing.T, server *Server, client *Client) (serverErr, clientErr error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	near, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	far, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	ctx, done := kit.Context(t), make(chan error, 1)
	go func() { done <- server.Accept(far).HandshakeContext(ctx) }()
	_, clientErr = client.Connect(ctx, near, "localhost")
	return <-done, clientErr
}

// The server rejects a client certificate that is expired or from an untrusted CA, even with
// ssl.client.auth=requested. That is necessary because the principal is taken from the certificate.
func TestClientCertificateIsVerified(t *testing.T) {
	trusted, other := kit.NewAuthority(t), kit.NewAuthority(t)
	later := time.Now().Add(time.Hour)
	for _, mode := range []string{"requested", "required"} {
		server := mustServer(t, new(kit.Buffer), pemStores(trusted.Issue("server", later), trusted.File, "ssl.client.auth", mode))
		for _, c := range []struct {
			what, keyStore string
			want           bool
		}{
			{"a valid certificate", trusted.Issue("ann", later), true},
			{"a certificate of another authority", other.Issue("ann", later), false},
			{"an expired certificate", trusted.Issue("ann", time.Now().Add(-time.Hour)), false},
		} {
			client := mustClient(t, pemStores(c.keyStore, trusted.File))
			if err, _ := handshakeOverTCP(t, server, client); (err == nil) != c.want {
				t.Errorf("ssl.client.auth=%s, %s: the server's error is %v, want accepted to be %v", mode, c.what, err, c.want)
			}
		}
	}
}

// A client that does not check host names still refuses a server whose authority it does not trust.
func TestAuthorityIsCheckedWithoutHostNames(t *testing.T) {
	trusted, other := kit.NewAuthority(t), kit.NewAuthority(t)
	later := time.Now().Add(time.Hour)
	server := mustServer(t, new(kit.Buffer), pemStores(other.Issue("server", later), trusted.File))
	client := mustClient(t, pemStores(trusted.Issue("ann", later), trusted.File, "ssl.endpoint.identification.algorithm", ""))
	if _, err := handshakeOverTCP(t, server, client); !errors.As(err, new(x509.UnknownAuthorityError)) {
		t.Errorf("the client's error is %v, want an unknown authority", err)
	}
}
