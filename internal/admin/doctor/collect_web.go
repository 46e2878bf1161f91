package doctor

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/auth/tls"
	"gregor/internal/base/words"
	"gregor/internal/config"
)

const (
	maxPageBytes    = 64 << 20
	maxRefusalBytes = 500
)

// webAddress returns the base URL of a broker's HTTP listener. It combines the advertised host with
// the scheme and port of web.listener, whose own host is only a bind address.
func webAddress(b *broker) (string, error) {
	setting := b.settings["web.listener"]
	if setting == "" {
		return "", errors.New("no HTTP listener. Set web.listener")
	}
	u, err := url.Parse(setting)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Port() == "" {
		return "", errors.New("web.listener is not http://host:port or https://host:port")
	}
	return (&url.URL{Scheme: u.Scheme, Host: net.JoinHostPort(b.Host, u.Port())}).String(), nil
}

// web reads the health status and metrics from the broker's HTTP listener. With --bundle, it also
// reads logs and profiles.
func (v *visit) web(ctx context.Context) {
	b := v.broker
	base, err := webAddress(b)
	if v.failed(err, checkHealth, checkClocks, checkFiles, inBundle) {
		return
	}
	// Use a bare http.Transport, so that requests follow no redirects and use no proxy.
	s := &site{base: base, timeout: v.Timeout, transport: &http.Transport{DialTLSContext: v.dialTLS}}
	defer s.transport.CloseIdleConnections()
	// Unlike SCRAM, HTTP sends the password itself. So it goes only to a verified broker, or to
	// this machine.
	if v.ForBundle && (strings.HasPrefix(base, "https:") || config.IsLoopback(b.Host)) {
		s.login = v.Login
	}
	b.notReady, b.pages = map[string]string{}, map[string][]byte{}
	for _, path := range []string{"/health", "/ready"} {
		body, code, err := s.get(ctx, path)
		if code == http.StatusServiceUnavailable {
			b.notReady[path] = strings.TrimSpace(string(body[:min(len(body), maxRefusalBytes)]))
		} else {
			v.failed(err, checkHealth)
		}
	}
	asked := time.Now()
	if body, _, err := s.get(ctx, "/metrics"); !v.failed(err, checkClocks, checkFiles, inBundle) {
		v.readMetrics(body, asked, time.Now())
		b.pages["metrics.txt"] = body
	}
	if !v.ForBundle {
		return
	}
	// Do not collect /debug/pprof/cmdline, because a command line may contain passwords.
	for name, path := range map[string]string{
		"log.txt":        "/debug/logs",
		"goroutines.txt": "/debug/pprof/goroutine?debug=1",
		"heap.pprof":     "/debug/pprof/heap",
	} {
		body, code, err := s.get(ctx, path)
		if code == http.StatusNotFound {
			err = errors.New("no logs and profiles. Set web.debug.enable=true")
		}
		if !v.failed(err, inBundle) {
			b.pages[name] = body
		}
	}
}

func (v *visit) readMetrics(page []byte, asked, answered time.Time) {
	if seconds, err := metric(page, "gregor_time_seconds"); !v.failed(err, checkClocks) {
		now := time.UnixMilli(int64(seconds * 1000))
		v.broker.clock = &clockOffset{atLeast: now.Sub(answered), atMost: now.Sub(asked)}
	}
	open, noOpen := metric(page, "process_open_fds")
	limit, noLimit := metric(page, "process_max_fds")
	if !v.failed(noOpen, checkFiles) && !v.failed(noLimit, checkFiles) {
		v.broker.files = &fileUse{open, limit}
	}
}

// metric returns the value of an unlabeled metric from a page in Prometheus text format. It returns
// an error if the metric is missing or not positive.
func metric(page []byte, name string) (float64, error) {
	prefix := []byte(name + " ")
	for line := range bytes.Lines(page) {
		if rest, ok := bytes.CutPrefix(line, prefix); ok {
			text, _, _ := strings.Cut(strings.TrimSpace(string(rest)), " ")
			if n, err := strconv.ParseFloat(text, 64); err == nil && n > 0 && !math.IsInf(n, 0) {
				return n, nil
			}
		}
	}
	return 0, fmt.Errorf("/metrics has no %s", name)
}

// dialTLS connects with the ssl.* settings of --command-config.
func (v *visit) dialTLS(ctx context.Context, _, address string) (net.Conn, error) {
	client, err := v.TLS()
	if err != nil {
		return nil, err
	}
	return v.connectTLS(ctx, client, address)
}

func (v *visit) connectTLS(ctx context.Context, client *tls.Client, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, v.Timeout) // net/http does not cancel a dial with its request.
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	secured, err := client.Connect(ctx, conn, v.broker.Host)
	if err != nil {
		_ = conn.Close()
	}
	return secured, err
}

// site is the HTTP listener of one broker.
type site struct {
	base      string
	timeout   time.Duration
	transport *http.Transport
	login     sasl.Credentials
	failed    error // failed, once set, is returned for all further requests.
}

// get fetches a path. For any status other than 200 it returns both the body and an error.
func (s *site) get(ctx context.Context, path string) (body []byte, code int, err error) {
	if s.failed != nil {
		return nil, 0, s.failed
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.base+path, nil)
	if err != nil {
		return nil, 0, err
	}
	if s.login.User != "" {
		req.SetBasicAuth(s.login.User, s.login.Password)
	}
	resp, err := s.transport.RoundTrip(req)
	if err == nil {
		defer resp.Body.Close()
		body, err = io.ReadAll(io.LimitReader(resp.Body, maxPageBytes+1))
	}
	switch {
	case err != nil:
		if ctx.Err() != nil {
			err = errTimeout
		}
		for errors.Unwrap(err) != nil {
			err = errors.Unwrap(err)
		}
		s.failed = fmt.Errorf("%s: %v. Check web.listener, and for https the ssl.* settings of --command-config", s.base, err)
		return nil, 0, s.failed
	case len(body) > maxPageBytes:
		return nil, 0, fmt.Errorf("%s is larger than %s", path, words.Size(maxPageBytes))
	case resp.StatusCode != http.StatusOK:
		err = fmt.Errorf("%s answered with status %d", path, resp.StatusCode)
	}
	return body, resp.StatusCode, err
}
