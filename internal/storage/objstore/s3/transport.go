package s3

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"gregor/internal/auth/proxy"
	"gregor/internal/base/pemfile"
	"gregor/internal/base/userfile"
)

const (
	dialTimeout = 10 * time.Second
	// idleTimeout is below the 20 s after which Amazon closes an unused connection.
	idleTimeout        = 15 * time.Second
	maxIdleConnections = 128
	maxCAFileBytes     = 16 << 20
	// minDownloadBytes is how much of a download must arrive within each StallTimeout. A slower
	// download counts as stalled.
	minDownloadBytes = 4 << 10
)

// transports holds the HTTP transports to the store and to the credential services.
type transports struct {
	store, tokenService, local *http.Transport
}

func newTransports(o Options) (transports, error) {
	var roots *x509.CertPool
	if o.CAFile != "" {
		text, err := userfile.Read(o.CAFile, maxCAFileBytes)
		if err != nil {
			return transports{}, fmt.Errorf("reading the authorities for S3: %w", err)
		}
		roots, err = pemfile.Authorities(text)
		if err != nil {
			return transports{}, fmt.Errorf("%s should have the authorities for S3, but %w", o.CAFile, err)
		}
	}
	direct := &proxy.Routes{}
	routes := o.Proxy
	if routes == nil {
		routes = direct
	}
	dialer := &net.Dialer{Timeout: dialTimeout}
	checked := handshake(roots, false)
	if roots == nil && o.Handshake != nil {
		checked = o.Handshake
	}
	toStore := checked
	if o.SkipCertificateCheck {
		toStore = handshake(nil, true)
	}
	transport := transports{
		store:        routes.Transport(dialer, toStore),
		tokenService: routes.Transport(dialer, checked),
		local:        direct.Transport(dialer, checked),
	}
	transport.store.DisableKeepAlives = false
	transport.store.DisableCompression = true
	transport.store.MaxIdleConnsPerHost = maxIdleConnections
	transport.store.IdleConnTimeout = idleTimeout
	return transport, nil
}

func handshake(roots *x509.CertPool, skipCheck bool) proxy.Handshake {
	return func(ctx context.Context, conn net.Conn, host string) (net.Conn, error) {
		secured := tls.Client(conn, &tls.Config{ServerName: host, RootCAs: roots, InsecureSkipVerify: skipCheck})
		return secured, secured.HandshakeContext(ctx)
	}
}

// stallWatch is a RoundTripper that cancels a request if the store stops reading the request body,
// does not respond, or stops sending the response body. Time in which the caller does not read the
// response is not counted.
type stallWatch struct {
	next    http.RoundTripper
	timeout time.Duration
}

func (w *stallWatch) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(request.Context())
	stall := func() { cancel(fmt.Errorf("the store has made no progress for %v", w.timeout)) }
	sent := &sentBody{ReadCloser: request.Body, timer: time.AfterFunc(w.timeout, stall), timeout: w.timeout}
	request = request.WithContext(ctx)
	if request.Body != nil {
		request.Body = sent
	}
	response, err := w.next.RoundTrip(request)
	sent.answered.Store(true)
	sent.timer.Stop()
	if err != nil {
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		cancel(nil)
		return nil, err
	}
	// The response counts as stalled if fewer than minBytes arrive within the timeout. S3 sends
	// only single spaces while it completes a multipart upload, so the minimum is one byte.
	// Downloads have a higher minimum.
	body := &receivedBody{body: response.Body, ctx: ctx, cancel: cancel, timer: sent.timer, timeout: w.timeout, minBytes: 1}
	if request.Method == http.MethodGet {
		body.minBytes = minDownloadBytes
	}
	response.Body = body
	return response, nil
}

type sentBody struct {
	io.ReadCloser
	timer    *time.Timer
	timeout  time.Duration
	answered atomic.Bool
}

func (b *sentBody) Read(p []byte) (int, error) {
	if !b.answered.Load() {
		b.timer.Reset(b.timeout)
	}
	return b.ReadCloser.Read(p)
}

type receivedBody struct {
	body     io.ReadCloser
	ctx      context.Context
	cancel   context.CancelCauseFunc
	timer    *time.Timer
	timeout  time.Duration
	minBytes int

	// waited is the time spent in Read, and bytes is the amount received. Both restart from zero
	// whenever bytes reaches minBytes.
	waited time.Duration
	bytes  int
}

func (b *receivedBody) Read(p []byte) (int, error) {
	start := time.Now()
	b.timer.Reset(b.timeout - b.waited)
	n, err := b.body.Read(p)
	b.timer.Stop()
	b.waited += time.Since(start)
	b.bytes += n
	if b.bytes >= b.minBytes {
		b.waited = 0
		b.bytes = 0
	}
	if err != nil && err != io.EOF && b.ctx.Err() != nil {
		err = context.Cause(b.ctx)
	}
	return n, err
}

func (b *receivedBody) Close() error {
	defer b.cancel(nil)
	return b.body.Close()
}
