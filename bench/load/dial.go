package load

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"os"

	"gregor/internal/auth/sasl"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Dialer connects to a broker. The event loop then takes over the connection's file descriptor.
type Dialer func(ctx context.Context, addr string) (Descriptor, error)

// Descriptor is a connection that is backed by a file descriptor.
type Descriptor interface {
	net.Conn
	File() (*os.File, error)
}

// DialTCP is the default Dialer.
func DialTCP(ctx context.Context, addr string) (Descriptor, error) {
	c, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return c.(*net.TCPConn), nil
}

// DialLogin returns a Dialer that authenticates each connection with SASL. After that, the
// connection works like a plain one.
func DialLogin(mechanism string, as sasl.Credentials) Dialer {
	return func(ctx context.Context, addr string) (Descriptor, error) {
		conn, err := DialTCP(ctx, addr)
		if err != nil {
			return nil, err
		}
		if err := login(newConn(conn), mechanism, as); err != nil {
			conn.Close()
			return nil, fmt.Errorf("log in at %s: %w", addr, err)
		}
		return conn, nil
	}
}

func login(c *Conn, mechanism string, as sasl.Credentials) error {
	exchange, err := sasl.NewClient(mechanism, as, rand.Text())
	if err != nil {
		return err
	}
	hello := kmsg.NewPtrSASLHandshakeRequest()
	hello.Version, hello.Mechanism = 1, mechanism
	shaken, err := do[*kmsg.SASLHandshakeResponse](c, hello)
	if err == nil {
		err = kerr.ErrorForCode(shaken.ErrorCode)
	}
	var challenge []byte
	for err == nil {
		message, done, errNext := exchange.Next(challenge)
		if errNext != nil || message == nil {
			return errNext
		}
		step := kmsg.NewPtrSASLAuthenticateRequest()
		step.Version, step.SASLAuthBytes = 1, message
		var answer *kmsg.SASLAuthenticateResponse
		if answer, err = do[*kmsg.SASLAuthenticateResponse](c, step); err == nil {
			err = kerr.ErrorForCode(answer.ErrorCode)
		}
		if err == nil && done {
			return nil
		}
		if answer != nil {
			challenge = answer.SASLAuthBytes
		}
	}
	return err
}
