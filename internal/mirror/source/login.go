package source

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"

	"gregor/internal/auth/clientconfig"
	"gregor/internal/auth/login"
	"gregor/internal/auth/tls"
	"gregor/internal/base/neterr"
	"gregor/internal/config"
	"gregor/internal/network/listeners"
	"gregor/internal/network/peer"
)

// Dialer returns a dialer that adds the TLS and the SASL login of a client's properties to plain,
// which may be nil (then peer.DialTCP). props are already resolved, and include the node's Java
// options.
func Dialer(props map[string]string, plain peer.Dialer, log *slog.Logger) (peer.Dialer, error) {
	if err := checkSecurity(props); err != nil {
		return nil, err
	}
	dial := plain
	if dial == nil {
		dial = peer.DialTCP
	}
	useTLS, useSASL, _ := clientconfig.Protocol(props)
	if !useTLS && !useSASL {
		return explainingTLS(dial), nil
	}
	if useTLS {
		client, err := tls.NewLoggingClient(tls.Properties(props), log)
		if err != nil {
			return nil, err
		}
		dial = listeners.WithTLS(dial, client)
	}
	if useSASL {
		client, err := login.ClientOf(props)
		if err != nil {
			return nil, err
		}
		dial = listeners.WithLogin(dial, func() (*login.Client, error) { return client, nil })
	}
	return dial, nil
}

// explainingTLS wraps a dialer of plaintext connections, so that they explain a port with TLS.
func explainingTLS(dial peer.Dialer) peer.Dialer {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return &plaintextConn{Conn: conn}, nil
	}
}

// plaintextConn recognizes a port with TLS, which answers the first request with an alert or not at
// all.
type plaintextConn struct {
	net.Conn
	hasAnswered bool
}

func (c *plaintextConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.hasAnswered {
		return n, err
	}
	if tls.IsAlert(b[:n]) || n == 0 && (errors.Is(err, io.EOF) || neterr.IsReset(err)) {
		return 0, errors.New("the server closed the connection at once; if this port uses TLS, set security.protocol to SSL or SASL_SSL")
	}
	c.hasAnswered = n > 0
	return n, err
}

// checkSecurity refuses the security settings that a broker cannot honour.
func checkSecurity(props map[string]string) error {
	_, useSASL, err := clientconfig.Protocol(props)
	if err != nil {
		return err
	}
	if useSASL && usesAmazonIAM(props) {
		return errors.New("the IAM login of Amazon (AWS_MSK_IAM) is not supported; " +
			"enable SASL/SCRAM or TLS client certificates at the source, and log in with those")
	}
	if err := clientconfig.CheckProtection(props); err != nil {
		return err
	}
	_, err = config.CheckJava(props, config.ClientUses(props))
	return err
}

// usesAmazonIAM also recognizes the variant that sends its token with OAUTHBEARER.
func usesAmazonIAM(props map[string]string) bool {
	return strings.EqualFold(props["sasl.mechanism"], "AWS_MSK_IAM") ||
		strings.HasPrefix(props["sasl.login.callback.handler.class"], "software.amazon.msk.auth.iam.")
}
