package oauth

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"io"
	"log"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/auth/tls/issue"
)

func TestAProviderWithARevokedCertificateIsNotAsked(t *testing.T) {
	from, until := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	ca, err := issue.Authority("ca", from, until)
	if err != nil {
		t.Fatal(err)
	}
	own, err := issue.Host(ca, pkix.Name{CommonName: "provider"}, []string{"127.0.0.1"}, from, until)
	if err != nil {
		t.Fatal(err)
	}
	entries := []x509.RevocationListEntry{{SerialNumber: own.Cert.SerialNumber, RevocationTime: from}}
	list, err := x509.CreateRevocationList(rand.Reader,
		&x509.RevocationList{Number: big.NewInt(1), ThisUpdate: from, NextUpdate: until, RevokedCertificateEntries: entries},
		ca.Cert, ca.Key)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "ca.crl")
	if err := os.WriteFile(file, list, 0o600); err != nil {
		t.Fatal(err)
	}
	provider := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	provider.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{own.Cert.Raw}, PrivateKey: own.Key}}}
	provider.Config.ErrorLog = log.New(io.Discard, "", 0)
	provider.StartTLS()
	defer provider.Close()

	for want, c := range map[string]struct{ location, java string }{
		"was revoked":           {location: file},
		"no distribution point": {java: "true"},
	} {
		settings := func(key string) (string, bool) {
			if key == "com.sun.net.ssl.checkRevocation" || key == "com.sun.security.enableCRLDP" {
				return c.java, c.java != ""
			}
			return "", false
		}
		options := map[string]string{
			"ssl.truststore.type": "PEM", "ssl.truststore.certificates": string(ca.CertPEM()), "ssl.crl.location": c.location,
		}
		client, _, err := newHTTP(settings, options)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := client.Get(provider.URL)
		if err == nil {
			_ = resp.Body.Close()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
