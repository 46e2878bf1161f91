package oauth

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/test/kit"
)

func TestAllowListsRestrictURLsAndFiles(t *testing.T) {
	for _, test := range []struct {
		url     string
		lists   map[string]string
		allowed bool
	}{
		{"https://h/k", nil, true},
		{"https://h/k", map[string]string{AllowedURLs: "https://x , https://h/k"}, true},
		{"https://h/k", map[string]string{AllowedURLs: "*"}, true},
		{"https://h/k", map[string]string{AllowedURLs: ""}, false},
		{"https://h/k/../other", map[string]string{AllowedURLs: "https://h/k"}, false},
		{"https://h/k", map[string]string{allowedFiles: "/a"}, true},
		{"file:///a", map[string]string{allowedFiles: "/a"}, true},
		{"file:///b", map[string]string{allowedFiles: "/a"}, false},
		{"file:///b", map[string]string{allowedFiles: "/a", AllowedURLs: "file:///b"}, true},
		{"file:///a", map[string]string{allowedFiles: "/a", AllowedURLs: "file:///b"}, false},
	} {
		s := Settings(func(name string) (string, bool) {
			if name == keysURL {
				return test.url, true
			}
			return settingsOf(test.lists)(name)
		})
		if _, err := s.address(keysURL); (err == nil) != test.allowed {
			t.Errorf("%s with %v: got %v, want allowed=%v", test.url, test.lists, err, test.allowed)
		}
	}
}

// get requests a URL with the HTTP client for identity providers.
func get(t *testing.T, url string, props, options map[string]string) error {
	t.Helper()
	client, _, err := newHTTP(settingsOf(props), options)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	_, err = ask(client, req)
	return err
}

// redirecting is an HTTP handler that redirects to the URL in the query string, if there is one.
func redirecting(w http.ResponseWriter, r *http.Request) {
	if to := r.URL.RawQuery; to != "" {
		http.Redirect(w, r, to, http.StatusFound)
	}
}

func secureServer(t *testing.T, host string) (url string, authority *kit.Authority) {
	authority = kit.NewAuthority(t)
	file := authority.IssueFor("provider", time.Now().Add(time.Hour), host)
	pair, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(redirecting))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, MaxVersion: tls.VersionTLS12}
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL, authority
}

func TestRedirectsStayInTheListAndInTLS(t *testing.T) {
	var asked atomic.Int32
	target := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked.Add(1) }))
	defer target.Close()
	plain := httptest.NewServer(http.HandlerFunc(redirecting))
	defer plain.Close()
	secure, authority := secureServer(t, "127.0.0.1")
	trust := map[string]string{"ssl.truststore.location": authority.File, "ssl.truststore.type": "PEM"}
	url := plain.URL + "?" + target.URL
	if err := get(t, url, map[string]string{AllowedURLs: url},
		map[string]string{AllowedURLs: "*"}); !strings.Contains(fmt.Sprint(err), AllowedURLs) {
		t.Errorf("out of the list: got %v, want an error that names it", err)
	}
	if err := get(t, secure+"?"+target.URL, nil, trust); !strings.Contains(fmt.Sprint(err), "from https to http") {
		t.Errorf("out of TLS: got %v, want a refusal", err)
	}
	if asked.Load() != 0 {
		t.Error("the target of a refused redirect has been asked")
	}
	for _, props := range []map[string]string{nil, {AllowedURLs: url + "," + target.URL}} {
		if err := get(t, url, props, nil); err != nil {
			t.Errorf("with %v: got %v, want the redirect followed", props, err)
		}
	}
}

// An empty ssl.endpoint.identification.algorithm must not turn off host name verification for the
// identity provider. Kafka ignores that option here too, because Java's HTTP client always verifies
// the host name.
func TestNoOptionAcceptsTheCertificateOfAnotherHost(t *testing.T) {
	url, authority := secureServer(t, "other.example")
	options := map[string]string{
		"ssl.truststore.location": authority.File, "ssl.truststore.type": "PEM", "ssl.endpoint.identification.algorithm": "",
	}
	if err := get(t, url, nil, options); !strings.Contains(fmt.Sprint(err), "other.example") ||
		strings.Contains(fmt.Sprint(err), "ssl.endpoint") {
		t.Errorf("got %v, want an error that names the other host, and not the option", err)
	}
}

func TestCloseEndsAHandshakeThatHangs(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	c := checker(t, "https://"+silent.Addr().String(), map[string]string{"sasl.login.connect.timeout.ms": "3600000"})
	c.Start()
	conn, err := silent.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	c.Close(nil)
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
	if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection is still open")
	}
}

func TestJavasPropertiesCountForTheProvider(t *testing.T) {
	url, authority := secureServer(t, "127.0.0.1")
	own := map[string]string{"ssl.truststore.location": authority.File, "ssl.truststore.type": "PEM"}
	java := map[string]string{"javax.net.ssl.trustStore": authority.File, "javax.net.ssl.trustStoreType": "PEM"}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }))
	defer proxy.Close()
	proxyPort := proxy.URL[strings.LastIndex(proxy.URL, ":")+1:]
	for _, test := range []struct {
		what           string
		props, options map[string]string
		want           string
	}{
		{"the store of the options", nil, own, ""},
		{"Java's store", java, nil, ""},
		{"Java's store as an option", nil, java, "handshake"},
		{"the store of the listeners", own, nil, "handshake"},
		{"a version that the provider lacks", map[string]string{"https.protocols": "TLSv1.3"}, own, "protocol version"},
		{"lists without a common version", map[string]string{"https.protocols": "TLSv1.3"},
			map[string]string{"ssl.enabled.protocols": "TLSv1.2"}, "nothing in common"},
		{"a proxy", map[string]string{"https.proxyHost": "127.0.0.1", "https.proxyPort": proxyPort, "http.nonProxyHosts": ""},
			own, "teapot"},
		{"revocation, for a certificate without a CRL", map[string]string{"com.sun.net.ssl.checkRevocation": "true"}, own, "revo"},
	} {
		if err := get(t, url, test.props, test.options); (err == nil) != (test.want == "") ||
			err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got %v, want the error %q", test.what, err, test.want)
		}
	}
}
