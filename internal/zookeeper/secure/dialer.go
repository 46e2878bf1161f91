package secure

import (
	"context"
	cryptotls "crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"

	"gregor/internal/auth/sasl"
	"gregor/internal/auth/tls"
	"gregor/internal/base/neterr"
)

// Dialer connects a client to ZooKeeper servers. The zero value connects without TLS and without a
// login.
type Dialer struct {
	TLS   *tls.Client                                              // nil: no TLS
	Login *sasl.Credentials                                        // nil: no login
	TCP   func(ctx context.Context, addr string) (net.Conn, error) // nil: net.Dialer

	Warnings []string // problems found in the settings

	certificate bool // the client presents a TLS certificate
}

// Authenticates reports whether the client proves its identity with a SASL login or a TLS
// certificate, so that it can own znodes.
func (d *Dialer) Authenticates() bool { return d.Login != nil || d.certificate }

// Dial connects to a server. The SASL login happens later, when the caller reads the response to
// its connect request.
func (d *Dialer) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := d.Connect(ctx, addr)
	if err != nil {
		return nil, err
	}
	return &conn{Conn: c, login: d.Login}, nil
}

// Connect is like Dial, but does not log in. It is used for four-letter commands.
func (d *Dialer) Connect(ctx context.Context, addr string) (net.Conn, error) {
	dial := d.TCP
	if dial == nil {
		dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
		}
	}
	raw, err := dial(ctx, addr)
	if err != nil || d.TLS == nil {
		return raw, err
	}
	host, _, _ := net.SplitHostPort(addr)
	secured, err := d.TLS.Connect(ctx, raw, host)
	if err != nil {
		_ = raw.Close()
		var noTLS cryptotls.RecordHeaderError
		if errors.As(err, &noTLS) || errors.Is(err, io.EOF) || neterr.IsReset(err) {
			err = fmt.Errorf(
				"%w; if the server does not use TLS at this port, connect to its secureClientPort, or set zookeeper.ssl.client.enable=false",
				errors.Unwrap(err))
		}
		return nil, fmt.Errorf("TLS to ZooKeeper at %s: %w", addr, err)
	}
	return secured, nil
}
