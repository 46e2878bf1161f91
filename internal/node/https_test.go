package node

import (
	"crypto/tls"
	"net/http"
	"testing"
	"time"

	"gregor/test/kit"
)

// An https listener uses HTTP/2 if the client asks for it. It uses HTTP/1.1 for other clients, and
// whenever the cipher suite is one that HTTP/2 forbids.
func TestHTTPSOffersHTTP2(t *testing.T) {
	ca := kit.NewAuthority(t)
	const cbc = "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA"
	for _, c := range []struct {
		name, suites string
		asks         bool
		want         string
	}{
		{"a client that asks", "", true, "HTTP/2.0"},
		{"a client that does not ask", "", false, "HTTP/1.1"},
		{"an allowed suite of TLS 1.2", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", true, "HTTP/2.0"},
		{"a forbidden suite", cbc, true, "HTTP/1.1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := run(t, t.TempDir(), "web.listener=https://localhost:0", "ssl.cipher.suites="+c.suites,
				"ssl.keystore.type=PEM", "ssl.keystore.location="+ca.Issue("web", time.Now().Add(time.Hour)))
			transport := &http.Transport{TLSClientConfig: kit.Trusting(t, ca.File), ForceAttemptHTTP2: c.asks}
			defer transport.CloseIdleConnections()
			resp, err := (&http.Client{Transport: transport}).Get(n.WebURL() + "/metrics")
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			if resp.StatusCode != http.StatusOK || resp.Proto != c.want {
				t.Errorf("got status %d in %s, want 200 in %s", resp.StatusCode, resp.Proto, c.want)
			}
		})
	}
}

// With client.auth=required, neither version of HTTP answers a client without a certificate.
func TestHTTPSRequiresTheClientsCertificate(t *testing.T) {
	ca := kit.NewAuthority(t)
	store := ca.Issue("web", time.Now().Add(time.Hour))
	n := run(t, t.TempDir(), "web.listener=https://localhost:0", "listener.name.web.ssl.client.auth=required",
		"ssl.keystore.type=PEM", "ssl.keystore.location="+store, "ssl.truststore.type=PEM", "ssl.truststore.location="+ca.File)
	pair, err := tls.LoadX509KeyPair(store, store)
	if err != nil {
		t.Fatal(err)
	}
	for _, http2 := range []bool{false, true} {
		for _, certificates := range [][]tls.Certificate{nil, {pair}} {
			config := kit.Trusting(t, ca.File)
			config.Certificates = certificates
			transport := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: http2, DisableKeepAlives: true}
			resp, err := (&http.Client{Transport: transport}).Get(n.WebURL() + "/health")
			if err == nil {
				resp.Body.Close()
			}
			if answered, want := err == nil, certificates != nil; answered != want {
				t.Errorf("HTTP/2 %v, %d certificates: answered %v, want %v (error: %v)", http2, len(certificates), answered, want, err)
			}
		}
	}
}
