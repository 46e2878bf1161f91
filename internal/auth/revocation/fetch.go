package revocation

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"gregor/internal/auth/proxy"
)

// maxFetchTime limits the total time of an HTTP request, even while data keeps arriving.
const maxFetchTime = time.Minute

// timeouts limits the time to connect and the time for each read. Zero means that only maxFetchTime
// applies.
type timeouts struct{ connect, read time.Duration }

// fetcher makes HTTP requests with limits of time and size.
type fetcher struct {
	client   *http.Client
	maxBytes int64
}

func newFetcher(routes *proxy.Routes, t timeouts, maxBytes int64, trusted []*x509.Certificate) *fetcher {
	dialer := &net.Dialer{Timeout: cmp.Or(t.connect, maxFetchTime)}
	transport := routes.Transport(dialer, handshakeTrusting(trusted))
	transport.DialContext = withReadTimeout(transport.DialContext, t.read)
	transport.DialTLSContext = withReadTimeout(transport.DialTLSContext, t.read)
	return &fetcher{&http.Client{Transport: transport, Timeout: maxFetchTime}, maxBytes}
}

// handshakeTrusting returns a TLS handshake that trusts the given certificates and the system's
// CAs. It does not check the server for revocation, which could recurse forever. That is safe,
// because CRLs and OCSP responses carry their own signatures.
func handshakeTrusting(trusted []*x509.Certificate) proxy.Handshake {
	return func(ctx context.Context, conn net.Conn, host string) (net.Conn, error) {
		roots, err := x509.SystemCertPool()
		if err != nil {
			roots = x509.NewCertPool()
		}
		for _, c := range trusted {
			roots.AddCert(c)
		}
		secured := tls.Client(conn, &tls.Config{ServerName: host, RootCAs: roots})
		return secured, secured.HandshakeContext(ctx)
	}
}

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

func withReadTimeout(dial dialFunc, timeout time.Duration) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &timedConn{conn, cmp.Or(timeout, maxFetchTime)}, nil
	}
}

// timedConn is a connection with a timeout for each read.
type timedConn struct {
	net.Conn
	timeout time.Duration
}

func (c *timedConn) Read(b []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

var errNotModified = errors.New("it answers 304 Not Modified")

// do sends a request, and returns the body and header of a 200 response. Its errors omit the URL,
// which the caller adds.
func (f *fetcher) do(req *http.Request) ([]byte, http.Header, error) {
	defer f.client.CloseIdleConnections() // also cancels a pending dial, which would outlive the request
	resp, err := f.client.Do(req)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err
	}
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	tooLarge := fmt.Errorf("its answer has more than %d MB", f.maxBytes>>20)
	switch {
	case resp.StatusCode == http.StatusNotModified:
		return nil, nil, errNotModified
	case resp.StatusCode != http.StatusOK:
		return nil, nil, fmt.Errorf("it answers %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	case resp.ContentLength > f.maxBytes:
		return nil, nil, tooLarge
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, f.maxBytes+1))
	if int64(len(body)) > f.maxBytes {
		return nil, nil, tooLarge
	}
	return body, resp.Header, err
}

func isHTTP(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https")
}

// redacted returns a URL with its password hidden, for messages.
func redacted(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return u.Redacted()
}
