package client

import (
	"context"
	"fmt"

	"gregor/internal/auth/clientconfig"
	"gregor/internal/auth/sasl"

	kgosasl "github.com/twmb/franz-go/pkg/sasl"
	kgooauth "github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// saslMechanism returns the configured SASL mechanism, or nil if security.protocol does not use
// SASL.
func saslMechanism(props map[string]string) (kgosasl.Mechanism, error) {
	_, use, err := clientconfig.Protocol(props)
	if err != nil || !use {
		return nil, err
	}
	if props["sasl.mechanism"] == sasl.OAuthBearer {
		return bearer(props)
	}
	if clientconfig.Mechanism(props) == sasl.GSSAPI {
		return withKerberos(props)
	}
	c, err := clientconfig.Credentials(props)
	if err != nil {
		return nil, err
	}
	withScram := scram.Auth{User: c.User, Pass: c.Password, IsToken: c.Token}
	switch name := props["sasl.mechanism"]; name {
	case sasl.Plain:
		return plain.Auth{User: c.User, Pass: c.Password}.AsMechanism(), nil
	case sasl.ScramSHA256:
		return withScram.AsSha256Mechanism(), nil
	case sasl.ScramSHA512:
		return withScram.AsSha512Mechanism(), nil
	default:
		return nil, fmt.Errorf(
			"sasl.mechanism is %q, which these tools do not support: set it to PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI",
			name)
	}
}

// credentialError is a failure to obtain an OAuth token or a Kerberos ticket.
type credentialError struct{ error }

// bearer returns the OAUTHBEARER mechanism. It obtains a new token from the identity provider
// before the session expires.
func bearer(props map[string]string) (kgosasl.Mechanism, error) {
	tokens, err := clientconfig.TokenSource(props)
	if err != nil {
		return nil, err
	}
	return kgooauth.Oauth(func(ctx context.Context) (kgooauth.Auth, error) {
		token, err := tokens.Token(ctx)
		if err != nil {
			return kgooauth.Auth{}, credentialError{err}
		}
		return kgooauth.Auth{Token: token, Extensions: tokens.Extensions}, nil
	}), nil
}
