package proxy

import (
	"bufio"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
)

// maxHeaderBytes limits the response header of a proxy or server.
const maxHeaderBytes = 64 << 10

// Handshake performs a TLS handshake on conn, and verifies the host's certificate.
type Handshake func(ctx context.Context, conn net.Conn, host string) (net.Conn, error)

// Transport returns an HTTP transport that connects directly or through a proxy, as r specifies. It
// keeps no idle connections, so it need not be closed. The dialer's timeout also limits the proxy
// negotiation and the TLS handshake.
//
// Every https connection must use the given handshake function, so this package opens proxy tunnels
// itself. If net/http opened them, it would skip DialTLSContext and trust the system's CAs.
func (r *Routes) Transport(dialer *net.Dialer, handshake Handshake) *http.Transport {
	return &http.Transport{
		DisableKeepAlives:      true,
		MaxResponseHeaderBytes: maxHeaderBytes,
		Proxy: func(req *http.Request) (*url.URL, error) {
			proxy, err := r.proxyTo(req.URL)
			if proxy == nil || proxy.Scheme != "http" || req.URL.Scheme != "http" {
				return nil, err
			}
			return proxy, nil
		},
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			return r.connect(ctx, dialer, &url.URL{Scheme: "http", Host: addr}, nil)
		},
		DialTLSContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			return r.connect(ctx, dialer, &url.URL{Scheme: "https", Host: addr}, handshake)
		},
	}
}

func (r *Routes) connect(ctx context.Context, dialer *net.Dialer, target *url.URL, handshake Handshake) (net.Conn, error) {
	if dialer.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, dialer.Timeout)
		defer cancel()
	}
	conn, err := r.dial(ctx, dialer, target)
	if err != nil || target.Scheme == "http" {
		return conn, err
	}
	secured, err := handshake(ctx, conn, target.Hostname())
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return secured, nil
}

func (r *Routes) dial(ctx context.Context, dialer *net.Dialer, target *url.URL) (net.Conn, error) {
	proxy, err := r.proxyTo(target)
	if err != nil {
		return nil, err
	}
	// Plain HTTP needs no tunnel through an HTTP proxy. In that case net/http has already passed
	// the proxy's address as target.
	if proxy == nil || proxy.Scheme == "http" && target.Scheme == "http" {
		return dialer.DialContext(ctx, "tcp", target.Host)
	}
	var conn net.Conn
	switch proxy.Scheme {
	case "socks5":
		conn, err = dialSOCKS5(ctx, dialer, proxy, target)
	case "socks4":
		conn, err = dialSOCKS4(ctx, dialer, proxy, target)
	default:
		conn, err = dialTunnel(ctx, dialer, proxy, func(conn net.Conn) error { return requestTunnel(conn, proxy, target) })
	}
	if err != nil {
		return nil, fmt.Errorf("through the proxy %s: %w", proxy.Host, err)
	}
	return conn, nil
}

// dialTunnel connects to a proxy, and calls request to negotiate the tunnel.
func dialTunnel(ctx context.Context, dialer *net.Dialer, proxy *url.URL, request func(net.Conn) error) (net.Conn, error) {
	conn, err := dialer.DialContext(ctx, "tcp", proxy.Host)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	err = request(conn)
	if !stop() {
		return nil, ctx.Err()
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

func requestTunnel(conn net.Conn, proxy, target *url.URL) error {
	req := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: target.Host}, Host: target.Host, Header: http.Header{}}
	if proxy.User != nil {
		password, _ := proxy.User.Password()
		req.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(proxy.User.Username()+":"+password)))
	}
	if err := req.Write(conn); err != nil {
		return err
	}
	// Discarding the buffered reader loses no bytes, because a TLS server sends nothing before the
	// client does.
	resp, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxHeaderBytes)), req)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("it answers %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	}
	return nil
}
