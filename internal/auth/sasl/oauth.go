package sasl

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// OAuthBearer is the mechanism of logins with a token of an identity provider (RFC 7628).
const OAuthBearer = "OAUTHBEARER"

// TokenCheck validates a token, and returns its user and its expiry in Unix milliseconds. The error
// is only logged, unless it is a [TokenError].
type TokenCheck func(token string) (user string, expiresMs int64, err error)

// TokenError is a token validation error whose Status and Scope are sent to the client.
type TokenError struct {
	Status string // an RFC 7628 status, such as "insufficient_scope"
	Scope  string // the required scope
	Reason string // the message for the server's log
}

func (e *TokenError) Error() string { return e.Reason }

// oauthServer is the server side of OAUTHBEARER. A valid token needs one step. For an invalid
// token, the server sends a JSON error challenge, and fails the login after the client has
// acknowledged it.
type oauthServer struct {
	check    TokenCheck
	claimed  string
	terms    Terms
	rejected []byte
	over     bool
}

// NewOAuthServer begins a login with OAUTHBEARER.
func NewOAuthServer(check TokenCheck) Server { return &oauthServer{check: check} }

func (s *oauthServer) Claimed() string { return s.claimed }
func (s *oauthServer) Terms() Terms    { return s.terms }

func (s *oauthServer) Next(message []byte) (answer []byte, user string, err error) {
	switch {
	case s.rejected != nil:
		return nil, "", refuse("%s", s.rejected)
	case s.over:
		return nil, "", fmt.Errorf("%w: the login is over", ErrRefused)
	}
	s.over = true
	id, token, err := readBearer(message)
	if err != nil {
		return nil, "", fmt.Errorf("%w: %w", ErrRefused, err)
	}
	user, expiresMs, err := s.check(token)
	if err != nil {
		s.terms.Problem, s.rejected = err, reasonJSON(err)
		return s.rejected, "", nil
	}
	s.claimed = user
	if id != "" && id != user {
		return nil, "",
			refuse(
				"Authentication failed: Client requested an authorization id (%s) that is different from the token's principal name (%s)",
				id, user)
	}
	s.terms.ExpiresMs = expiresMs
	return []byte{}, user, nil
}

// reasonJSON returns the error challenge for a refused token. It uses Kafka's wording, and reveals
// no further details.
func reasonJSON(err error) []byte {
	var known *TokenError
	if !errors.As(err, &known) {
		return []byte(`{"status":"invalid_token"}`)
	}
	return fmt.Appendf(nil, `{"status":"%s", "scope":"%s"}`, known.Status, known.Scope)
}

var (
	errBearer      = errors.New("not an OAUTHBEARER message")
	bearerToken    = regexp.MustCompile(`^(?i:bearer) +([-_~+/.a-zA-Z0-9]+=*)$`)
	extensionName  = regexp.MustCompile(`^[A-Za-z]+$`)
	extensionValue = regexp.MustCompile(`^[\x21-\x7E \t\r\n]+$`)
)

// readBearer parses the client's first message, "n,a=user,^Aauth=Bearer TOKEN^Aname=value^A^A", and
// returns the authorization id and the token. Extensions are checked for syntax and otherwise
// ignored, as in Kafka.
func readBearer(message []byte) (id, token string, err error) {
	if !utf8.Valid(message) {
		return "", "", fmt.Errorf("%w: it is not text", errBearer)
	}
	header, rest, ok := strings.Cut(string(message), "\x01")
	header, isBearer := strings.CutPrefix(header, "n,")
	id, hasComma := strings.CutSuffix(header, ",")
	pairs, ended := strings.CutSuffix(rest, "\x01\x01")
	if !ok || !isBearer || !hasComma || !ended {
		return "", "", errBearer
	}
	if id != "" {
		if id, ok = strings.CutPrefix(id, "a="); !ok {
			return "", "", errBearer
		}
		if id, err = userName(id); err != nil || strings.Contains(id, "\x00") {
			return "", "", errBearer
		}
	}
	for pair := range strings.SplitSeq(pairs, "\x01") {
		name, value, _ := strings.Cut(pair, "=")
		if !extensionName.MatchString(name) || !extensionValue.MatchString(value) {
			return "", "", fmt.Errorf("%w: an extension has characters that are not allowed", errBearer)
		}
		if name == "auth" {
			found := bearerToken.FindStringSubmatch(value)
			if found == nil {
				return "", "", fmt.Errorf("%w: it has no bearer token", errBearer)
			}
			token = found[1]
		}
	}
	if token == "" {
		return "", "", fmt.Errorf("%w: it has no bearer token", errBearer)
	}
	return id, token, nil
}

type oauthClient struct{ first []byte }

// NewOAuthClient starts an OAUTHBEARER login. extensions are extra name-value pairs for the server,
// which Kafka ignores by default.
func NewOAuthClient(token string, extensions map[string]string) (Client, error) {
	if !bearerToken.MatchString("Bearer " + token) {
		return nil, errors.New("the token has characters that are not allowed")
	}
	first := "n,,\x01auth=Bearer " + token + "\x01"
	for _, name := range slices.Sorted(maps.Keys(extensions)) {
		if !extensionName.MatchString(name) || name == "auth" || !extensionValue.MatchString(extensions[name]) {
			return nil, fmt.Errorf("the extension extension_%s has characters that are not allowed", name)
		}
		first += name + "=" + extensions[name] + "\x01"
	}
	return &oauthClient{[]byte(first + "\x01")}, nil
}

func (c *oauthClient) Next(challenge []byte) (message []byte, done bool, err error) {
	switch {
	case c.first != nil && challenge == nil:
		message, c.first = c.first, nil
		return message, false, nil
	case len(challenge) == 0:
		return nil, true, nil
	}
	return []byte{1}, false, nil // acknowledge the error challenge; the server then fails the login
}
