package tls_test

import (
	"crypto/rand"
	gotls "crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"io"
	"log/slog"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/auth/tls"
	"gregor/internal/auth/tls/issue"
	"gregor/internal/base/health"
	"gregor/test/kit"
)

// revokingAuthority is a test CA that keeps its certificate revocation list in a file.
type revokingAuthority struct {
	t    *testing.T
	pair *issue.Pair
	file string
}

func newRevokingAuthority(t *testing.T) *revokingAuthority {
	pair, err := issue.Authority("ca", time.Now(), time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	a := &revokingAuthority{t, pair, filepath.Join(t.TempDir(), "ca.crl")}
	a.revoke()
	return a
}

func (a *revokingAuthority) revoke(certs ...*x509.Certificate) {
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour)}
	for _, c := range certs {
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries,
			x509.RevocationListEntry{SerialNumber: c.SerialNumber, RevocationTime: time.Now()})
	}
	signer := *a.pair.Cert
	signer.KeyUsage = x509.KeyUsageCRLSign
	raw, err := x509.CreateRevocationList(rand.Reader, list, &signer, a.pair.Key)
	if err := errors.Join(err, os.WriteFile(a.file, raw, 0o600)); err != nil {
		a.t.Fatal(err)
	}
}

// member issues a certificate for a server or client. It returns that certificate, and TLS settings
// that use it and check the authority's revocation list.
func (a *revokingAuthority) member(name string) (tls.Settings, *issue.Pair) {
	pair, err := issue.Host(a.pair, pkix.Name{CommonName: name}, []string{"localhost"}, time.Now(), time.Now().Add(time.Hour))
	if err != nil {
		a.t.Fatal(err)
	}
	key, err := pair.KeyPEM()
	if err != nil {
		a.t.Fatal(err)
	}
	return tls.Properties(map[string]string{
		"ssl.keystore.type": "PEM", "ssl.keystore.key": string(key), "ssl.keystore.certificate.chain": string(pair.CertPEM()),
		"ssl.truststore.type": "PEM", "ssl.truststore.certificates": string(a.pair.CertPEM()),
		"ssl.client.auth": "required", "ssl.crl.location": a.file,
	}), pair
}

// acceptInMemory returns the client's end of a connection to the server, and the result of the
// server's handshake.
func acceptInMemory(t *testing.T, server *tls.Server) (net.Conn, <-chan error) {
	// net.Pipe has no buffer, so it blocks if both ends write at once. A relay between two pipes
	// buffers the data, as a socket does.
	near, relayNear := net.Pipe()
	relayFar, far := net.Pipe()
	relay := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	go relay(relayNear, relayFar)
	go relay(relayFar, relayNear)
	result := make(chan error, 1)
	go func() {
		conn := server.Accept(far)
		defer conn.Close()
		_, err := conn.Authenticate(t.Context())
		result <- err
		_, _ = io.Copy(io.Discard, conn)
	}()
	t.Cleanup(func() { _ = near.Close() })
	return near, result
}

func TestAnOpenConnectionEndsWhenEitherSideIsRevoked(t *testing.T) {
	for _, side := range []string{"server", "client"} {
		synctest.Test(t, func(t *testing.T) {
			ca := newRevokingAuthority(t)
			serverSettings, serverPair := ca.member("server")
			clientSettings, clientPair := ca.member("client")
			var logged strings.Builder
			log := slog.New(slog.NewTextHandler(&logged, nil))
			server, serverErr := tls.NewServer(serverSettings, log)
			client, clientErr := tls.NewLoggingClient(clientSettings, log)
			if err := errors.Join(serverErr, clientErr); err != nil {
				t.Fatal(err)
			}
			near, accepted := acceptInMemory(t, server)
			conn, err := client.Connect(t.Context(), near, "localhost")
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			endsWithin := func(d time.Duration) bool {
				_ = conn.SetReadDeadline(time.Now().Add(d))
				_, err := conn.Read(make([]byte, 1))
				return !errors.Is(err, os.ErrDeadlineExceeded)
			}
			if endsWithin(time.Minute+time.Second) || <-accepted != nil {
				t.Fatal("a connection between good certificates has ended")
			}
			ca.revoke(map[string]*issue.Pair{"server": serverPair, "client": clientPair}[side].Cert)
			ended := endsWithin(11 * time.Second)
			synctest.Wait() // the other side may still be writing to the log
			if !ended || !strings.Contains(logged.String(), "CN="+side) {
				t.Errorf("the connection of a revoked %s is still open, or the log does not name it:\n%s", side, logged.String())
			}
		})
	}
}

// A connection that authenticates during the broker's startup is handed to the network server
// later. That server must be notified if the client's certificate is revoked, whether the
// revocation is detected before or after the handover.
func TestALateOwnerOfAConnectionLearnsOfItsRevocation(t *testing.T) {
	for _, takenOverAfter := range []time.Duration{0, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			ca := newRevokingAuthority(t)
			settings, _ := ca.member("server")
			_, ann := ca.member("ann")
			server, err := tls.NewServer(settings, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			near, far := net.Pipe()
			cert := gotls.Certificate{Certificate: [][]byte{ann.Cert.Raw}, PrivateKey: ann.Key}
			client := gotls.Client(near, &gotls.Config{InsecureSkipVerify: true, Certificates: []gotls.Certificate{cert}})
			go func() { _, _ = io.Copy(io.Discard, client) }()
			conn := server.Accept(far)
			defer conn.Close()
			if _, err := conn.Authenticate(t.Context()); err != nil {
				t.Fatal(err)
			}
			ca.revoke(ann.Cert)
			<-time.After(takenOverAfter)
			told := make(chan struct{})
			conn.OnRevoked(func() { close(told) })
			select {
			case <-told:
			case <-time.After(time.Minute):
				t.Errorf("an owner that came %v after the revocation was not told of it", takenOverAfter)
			}
		})
	}
}

func TestAResumedSessionIsCheckedForRevocation(t *testing.T) {
	for _, version := range []uint16{gotls.VersionTLS12, gotls.VersionTLS13} {
		synctest.Test(t, func(t *testing.T) {
			ca := newRevokingAuthority(t)
			settings, _ := ca.member("server")
			_, ann := ca.member("ann")
			server, err := tls.NewServer(settings, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			fullHandshakes := 0
			config := &gotls.Config{
				InsecureSkipVerify: true, ServerName: "localhost", MaxVersion: version,
				ClientSessionCache: gotls.NewLRUClientSessionCache(1),
				GetClientCertificate: func(*gotls.CertificateRequestInfo) (*gotls.Certificate, error) {
					fullHandshakes++
					return &gotls.Certificate{Certificate: [][]byte{ann.Cert.Raw}, PrivateKey: ann.Key}, nil
				},
			}
			enter := func() error {
				near, accepted := acceptInMemory(t, server)
				_ = near.SetDeadline(time.Now().Add(2 * time.Second))
				// Reading makes the client receive the TLS session ticket.
				_, _ = gotls.Client(near, config).Read(make([]byte, 1))
				_ = near.Close()
				return <-accepted
			}
			if err := errors.Join(enter(), enter()); err != nil {
				t.Fatal(err)
			}
			ca.revoke(ann.Cert)
			if err := enter(); err == nil || !strings.Contains(err.Error(), "was revoked") || fullHandshakes != 1 {
				t.Errorf("got %v after %d full handshakes, want a revocation after 1", err, fullHandshakes)
			}
		})
	}
}

// A configuration change must be refused if it would make the nodes reject each other's
// certificates, because the broken cluster could not undo it. The check applies only to requested
// changes. Settings that are already stored still take effect.
func TestARequestCannotMakeNodesRefuseEachOther(t *testing.T) {
	ca := newRevokingAuthority(t)
	member, own := ca.member("node")
	with := func(key, value string) tls.Settings {
		return func(name string) (string, bool) {
			if name == key {
				return value, true
			}
			if name == "ssl.crl.location" {
				return "", false
			}
			return member(name)
		}
	}
	current := with("", "")
	server, err := tls.NewNodeServer(func(name string) (string, bool) { return current(name) }, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	expect := func(key, value, want string) {
		t.Helper()
		if err := server.Check(with(key, value)); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s=%s: got %v, want the error %q", key, value, err, want)
		}
	}
	expect("ssl.crl.location", ca.file, "")
	// The OCSP responder is not contacted, so an unreachable one is accepted.
	expect("ssl.ocsp.responder.url", "http://127.0.0.1:1", "")
	expect("ssl.crl.location", newRevokingAuthority(t).file, "no valid signature")
	expect("ssl.revocation.fetch", "ocsp,crl", "names no distribution point")
	ca.revoke(own.Cert)
	expect("ssl.crl.location", ca.file, "was revoked")

	current = member
	// The current settings already reject the revoked certificate, so this change breaks nothing
	// and is accepted.
	expect("ssl.revocation.fetch", "crl", "")
	near, _ := acceptInMemory(t, server)
	if _, err := server.Client().Connect(t.Context(), near, "localhost"); err == nil || !strings.Contains(err.Error(), "was revoked") {
		t.Errorf("with the stored settings: got %v, want a revocation", err)
	}
}

// The monitor must report an outdated certificate revocation list, and notice its renewal, even if
// no client connects.
func TestOutdatedListIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newRevokingAuthority(t)
		settings, _ := a.member("server")
		quiet := slog.New(slog.DiscardHandler)
		server, err := tls.NewServer(settings, quiet)
		if err != nil {
			t.Fatal(err)
		}
		m := tls.NewMonitor(quiet)
		m.Add("listener A", server)
		m.Start()
		defer m.Stop()
		ofLists := func(report health.Report) {
			m.ReportProblems(func(p health.Problem) {
				if p.Kind == health.RevocationCheckFailing {
					report(p)
				}
			})
		}
		kit.ExpectProblems(t, ofLists)
		<-time.After(58 * time.Minute)
		kit.ExpectProblems(t, ofLists, "revocation_check_failing listener A")
		// Renew the list with one more entry. The new file size reveals the change, even if the
		// modification time stays the same.
		a.revoke(a.pair.Cert)
		<-time.After(time.Minute)
		kit.ExpectProblems(t, ofLists)
	})
}
