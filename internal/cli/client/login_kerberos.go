package client

import (
	"context"
	"net"

	"gregor/internal/auth/clientconfig"
	"gregor/internal/auth/kerberos"
	"gregor/internal/auth/sasl"

	kgosasl "github.com/twmb/franz-go/pkg/sasl"
)

// withKerberos logs in with GSSAPI.
func withKerberos(props map[string]string) (kgosasl.Mechanism, error) {
	tickets, err := clientconfig.Initiator(props)
	if err != nil {
		return nil, err
	}
	return gssapi{tickets}, nil
}

type gssapi struct{ tickets *kerberos.Initiator }

func (gssapi) Name() string { return sasl.GSSAPI }

func (g gssapi) Authenticate(_ context.Context, addr string) (kgosasl.Session, []byte, error) {
	host, _, _ := net.SplitHostPort(addr)
	login, err := g.tickets.Begin(host)
	if err != nil {
		return nil, nil, credentialError{err}
	}
	first, _, err := login.Next(nil)
	return gssapiSession{login}, first, err
}

type gssapiSession struct{ sasl.Client }

func (s gssapiSession) Challenge(challenge []byte) (done bool, message []byte, err error) {
	message, done, err = s.Next(challenge)
	return done, message, err
}
