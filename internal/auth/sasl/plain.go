package sasl

import (
	"bytes"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"unicode/utf8"
)

// plainServer is the server side of PLAIN. The only message contains the authorization id, user and
// password, separated by zero bytes.
type plainServer struct {
	password func(user string) (string, bool)
	claimed  string
	terms    Terms
}

// NewPlainServer begins a login with PLAIN. password finds the password of a user.
func NewPlainServer(password func(user string) (string, bool)) Server {
	return &plainServer{password: password}
}

func (s *plainServer) Claimed() string { return s.claimed }
func (s *plainServer) Terms() Terms    { return s.terms }

func (s *plainServer) Next(message []byte) (answer []byte, user string, err error) {
	parts := bytes.SplitN(message, []byte{0}, 5)
	if len(parts) != 3 {
		return nil, "", refuse("Invalid SASL/PLAIN response: expected 3 tokens, got %d", min(len(parts), 4))
	}
	user = string(parts[1])
	switch {
	case user == "":
		return nil, "", refuse("Authentication failed: username not specified")
	case !utf8.Valid(message):
		return nil, "", refuse("Authentication failed: username and password must be UTF-8")
	}
	s.claimed = user
	want, known := s.password(user)
	s.terms.UnknownUser = !known
	if len(parts[2]) == 0 {
		return nil, "", refuse("Authentication failed: password not specified")
	}
	// Compare fixed-size hashes, so that the comparison's timing reveals neither the password's
	// length nor whether the user exists.
	given, stored := sha256.Sum256(parts[2]), sha256.Sum256([]byte(want))
	if same := subtle.ConstantTimeCompare(given[:], stored[:]) == 1; !same || !known {
		return nil, "", refuse("Authentication failed: Invalid username or password")
	}
	if id := string(parts[0]); id != "" && id != user {
		return nil, "", refuse("%s", otherID)
	}
	return []byte{}, user, nil
}

// otherID is Kafka's answer to a client that wants to act as another user.
const otherID = "Authentication failed: Client requested an authorization id that is different from username"

type plainClient struct{ c Credentials }

func (c *plainClient) Next(challenge []byte) (message []byte, done bool, err error) {
	if challenge != nil {
		return nil, false, errors.New("the server asks for another step, but PLAIN has only one")
	}
	if bytes.IndexByte([]byte(c.c.User+c.c.Password), 0) >= 0 {
		return nil, false, errors.New("a user or password with a zero byte cannot log in with PLAIN")
	}
	return []byte("\x00" + c.c.User + "\x00" + c.c.Password), true, nil
}
