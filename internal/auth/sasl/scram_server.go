package sasl

import (
	"crypto/subtle"
	"errors"
	"fmt"
	"hash"
	"slices"
	"strings"
)

// ScramLookup returns the stored credential for a user name or, if token is set, for a delegation
// token id. user is the resulting principal name, which for a token is its owner. For an unknown
// name, user is "" and c is an unusable credential such as a [Decoy]. expiresMs is the expiry time
// of a token.
type ScramLookup func(name string, token bool) (c ScramCredential, user string, expiresMs int64)

// scramServer is the server side of SCRAM. It answers the client's name with a salt, and the
// client's proof with its own signature.
type scramServer struct {
	newHash func() hash.Hash
	nonce   string
	lookup  ScramLookup

	claimed    string
	credential ScramCredential
	// user is "" if the user does not exist. Such a login fails only at the client's final message.
	user       string
	terms      Terms
	header     string // the GS2 header of the client's first message
	transcript string // the first messages of both sides, which the proofs sign
	combined   string // the client's nonce followed by the server's nonce
	steps      int
}

// NewScramServer starts the server side of a SCRAM login. nonce must be fresh random text without
// commas.
func NewScramServer(mechanism, nonce string, lookup ScramLookup) Server {
	return &scramServer{newHash: scramHashes[mechanism], nonce: nonce, lookup: lookup}
}

func (s *scramServer) Claimed() string { return s.claimed }
func (s *scramServer) Terms() Terms    { return s.terms }

func (s *scramServer) Next(message []byte) (answer []byte, user string, err error) {
	s.steps++
	switch err = checkText(message); {
	case err != nil:
	case s.steps == 1:
		answer, err = s.first(string(message))
	case s.steps == 2:
		answer, err = s.final(string(message))
		user = s.user
	default:
		err = errors.New("the login is over")
	}
	if err != nil {
		s.steps = 2 // make all further calls fail
		return nil, "", fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return answer, user, nil
}

// first parses the client's first message, "n,,n=user,r=nonce", and returns the combined nonce, the
// salt and the iteration count.
func (s *scramServer) first(message string) ([]byte, error) {
	binding, rest, _ := strings.Cut(message, ",")
	id, bare, ok := strings.Cut(rest, ",")
	switch {
	case !ok:
		return nil, errMessage
	case strings.HasPrefix(binding, "p="):
		return nil, errors.New("the client wants channel binding, which Kafka does not have")
	case binding != "n" && binding != "y":
		return nil, errMessage
	}
	s.header = binding + "," + id + ","
	values, extensions, err := attributes(bare, "nr")
	if err != nil {
		return nil, err
	}
	name, err := userName(values[0])
	if err != nil {
		return nil, err
	}
	if !isNonce(values[1]) {
		return nil, fmt.Errorf("%w: the nonce has characters that are not allowed", errMessage)
	}
	s.claimed = name
	token := slices.ContainsFunc(strings.Split(extensions, ","), func(e string) bool { return strings.EqualFold(e, "tokenauth=true") })
	s.terms.Token = token
	s.credential, s.user, s.terms.ExpiresMs = s.lookup(name, token)
	s.terms.UnknownUser = s.user == ""
	if as, other := strings.CutPrefix(id, "a="); other {
		if as, err := userName(as); err != nil || as != name {
			return nil, refuse("%s", otherID)
		}
	} else if id != "" {
		return nil, errMessage
	}
	s.combined = values[1] + s.nonce
	answer := fmt.Sprintf("r=%s,s=%s,i=%d", s.combined, encode64(s.credential.Salt), s.credential.Iterations)
	s.transcript = bare + "," + answer
	return []byte(answer), nil
}

// final verifies the client's final message, "c=header,r=nonces,p=proof", and returns the server's
// signature.
func (s *scramServer) final(message string) ([]byte, error) {
	at := strings.LastIndex(message, ",p=")
	if at < 0 {
		return nil, fmt.Errorf("%w: no proof", errMessage)
	}
	proof, err := decode64(message[at+len(",p="):])
	if err != nil {
		return nil, err
	}
	values, _, err := attributes(message[:at], "cr")
	if err != nil {
		return nil, err
	}
	// The server's fresh nonce prevents the replay of a recorded login. Compare only the suffix, as
	// Kafka does, because librdkafka before 2.10 repeats its own nonce in front.
	if values[0] != encode64([]byte(s.header)) || !strings.HasSuffix(values[1], s.combined) {
		return nil, errors.New("the client's second message does not belong to its first")
	}
	signed := s.transcript + "," + message[:at]
	signature := sign(s.newHash, s.credential.StoredKey, signed)
	if len(proof) != len(signature) {
		return nil, fmt.Errorf("%w: the proof has the wrong length", errMessage)
	}
	key := digest(s.newHash, xor(proof, signature))
	// s.user is empty for an unknown user, and for an expired delegation token, even if the proof
	// is correct. Refuse these logins only at this last step, so that the failure looks like a
	// wrong password.
	if subtle.ConstantTimeCompare(key, s.credential.StoredKey) != 1 || s.user == "" {
		return nil, errors.New("wrong user or password")
	}
	return []byte("v=" + encode64(sign(s.newHash, s.credential.ServerKey, signed))), nil
}
