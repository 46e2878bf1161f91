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
	GSSAPI      = "GSSAPI" // in package kerberos
)

// Mechanisms are all that a listener can have.
var Mechanisms = []string{Plain, ScramSHA256, ScramSHA512, OAuthBearer, GSSAPI}

// Server is a server's side of one login.
type Server interface {
	// Next takes a message from the client and returns the answer. The client is logged in when user is not "". After an error the
	// exchange is over.
	Next(message []byte) (answer []byte, user string, err error)
	// Claimed is the user that the client says it is, for the log; "" until it has said so.
	Claimed() string
	// Terms are those of a login that has succeeded.
	Terms() Terms
}

// Terms are the conditions of a login.
type Terms struct {
	ExpiresMs int64 // when the credential of the client expires, in Unix milliseconds; 0: never
	Token     bool  // the credential is a delegation token, with which the client may not get another one
	// Problem is why the next message will be refused: a client with a bad token of OAUTHBEARER gets a reason before.
	Problem error
}

// Client is a client's side of one login.
type Client interface {
	// Next takes a message from the server, nil at first, and returns the next one to send. done says that the server has proved all it
	// has to; there is nothing more to send if message is nil.
	Next(challenge []byte) (message []byte, done bool, err error)
}

// Credentials are a client's user and password. Token says that they are the id and the HMAC of a delegation token.
type Credentials struct {
	User, Password string
	Token          bool
}

// ErrRefused is a login that the server does not accept. Its text is for the server's log.
var ErrRefused = errors.New("login refused")

// refusal is an ErrRefused with a reason that the client may know too.
type refusal struct{ reason string }

func (r *refusal) Error() string { return r.reason }
func (r *refusal) Unwrap() error { return ErrRefused }

func refuse(format string, args ...any) error { return &refusal{fmt.Sprintf(format, args...)} }

// Explain is what the client is told of an error of [Server.Next]: Kafka's words. They are the same whether the user does not exist or
// the password is wrong.
func Explain(err error, mechanism string) string {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r.reason
	}
	return "Authentication failed during authentication due to invalid credentials with SASL mechanism " + mechanism
}

// NewClient begins a login. nonce is random text without commas, which must be new for each one.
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
