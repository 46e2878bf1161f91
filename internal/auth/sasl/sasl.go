package sasl

import (
	"errors"
	"fmt"
)

// The mechanisms, by their names in the protocol.
const (
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	GSSAPI      = "GSSAPI" // implemented in package kerberos
)

// Mechanisms lists the mechanisms that a Kafka listener supports.
var Mechanisms = []string{Plain, ScramSHA256, ScramSHA512, OAuthBearer, GSSAPI}

// Server is a server's side of one login.
type Server interface {
	// Next takes a message from the client and returns the answer. The client is logged in when
	// user is not "". After an error the exchange is over.
	Next(message []byte) (answer []byte, user string, err error)
	// Claimed returns the unverified user name that the client has sent, or "" if it has not sent
	// one yet. It is for logging.
	Claimed() string
	// Terms returns the expiry and kind of the credential with which the client has logged in.
	Terms() Terms
}

// Terms describes the credential with which a client has logged in.
type Terms struct {
	ExpiresMs int64 // when the credential of the client expires, in Unix milliseconds; 0: never
	Token     bool  // the credential is a delegation token, so the client may not create tokens
	// UnknownUser is set if the claimed name has no credential. Such a name may be a password that
	// somebody has typed into the wrong field.
	UnknownUser bool
	// Problem is set if the login has failed, but [Server.Next] has not returned the error yet.
	// This happens with OAUTHBEARER, where the server answers a bad token with an error challenge,
	// and fails the login only after the client's reply.
	Problem error
}

// Client is a client's side of one login.
type Client interface {
	// Next processes a message from the server, which is nil in the first call, and returns the
	// next message to send, or nil if there is none. done is true when the client needs no further
	// message from the server.
	Next(challenge []byte) (message []byte, done bool, err error)
}

// Credentials are a client's user and password. If Token is set, they are the id and HMAC of a
// delegation token.
type Credentials struct {
	User, Password string
	Token          bool
}

// ErrRefused is wrapped by all errors of a refused login. The text of these errors is meant for the
// server's log.
var ErrRefused = errors.New("login refused")

// refusal is an ErrRefused whose reason is safe to send to the client.
type refusal struct{ reason string }

func (r *refusal) Error() string { return r.reason }
func (r *refusal) Unwrap() error { return ErrRefused }

func refuse(format string, args ...any) error { return &refusal{fmt.Sprintf(format, args...)} }

// Explain returns the message to send to the client for an error from [Server.Next], in Kafka's
// wording. The message is the same for an unknown user and for a wrong password.
func Explain(err error, mechanism string) string {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r.reason
	}
	return "Authentication failed during authentication due to invalid credentials with SASL mechanism " + mechanism
}

// NewClient starts a PLAIN or SCRAM login. nonce must be fresh random text without commas.
func NewClient(mechanism string, c Credentials, nonce string) (Client, error) {
	switch {
	case mechanism == Plain && c.Token:
		return nil, errors.New("a delegation token cannot log in with PLAIN; use SCRAM-SHA-256 or SCRAM-SHA-512")
	case mechanism == Plain:
		return &plainClient{c}, nil
	case scramHashes[mechanism] != nil:
		return &scramClient{credentials: c, newHash: scramHashes[mechanism], nonce: nonce}, nil
	}
	return nil, fmt.Errorf("SASL mechanism %s is not supported; use %s, %s or %s", mechanism, Plain, ScramSHA256, ScramSHA512)
}
