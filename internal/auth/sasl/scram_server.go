package sasl

import (
	"crypto/subtle"
	"errors"
	"fmt"
	"hash"
	"slices"
	"strings"
)

// ScramLookup finds what is stored of the user, or of the delegation token, that a client names. user is who it logs in as, which for a
// token is the owner. If there is no such user, user is "" and the credential is one that nobody can use, such as a [Decoy]. expiresMs is
// when a token expires.
type ScramLookup func(name string, token bool) (c ScramCredential, user string, expiresMs int64)

// scramServer has two steps: the client's name for a salt, then its proof for the server's.
type scramServer struct {
	newHash func() hash.Hash
	nonce   string
	lookup  ScramLookup

	claimed    string
	credential ScramCredential
	user       string // "": the login will fail at its end, as it does with a wrong password
	terms      Terms
	header     string // the first message's, about channel binding
	said       string // the first message of each side, as they are signed
	combined   string // both nonces
	steps      int
}

// NewScramServer begins a login with SCRAM. nonce is random text without commas, which must be new for each one.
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
		s.steps = 2 // whatever follows is too late
		return nil, "", fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return answer, user, nil
}

// first reads n,,n=user,r=nonce: the user's name, and answers with the salt.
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
	if as, other := strings.CutPrefix(id, "a="); other {
		if as, err := userName(as); err != nil || as != name {
			return nil, refuse("%s", otherID)
		}
	} else if id != "" {
		return nil, errMessage
	}
	s.combined = values[1] + s.nonce
	answer := fmt.Sprintf("r=%s,s=%s,i=%d", s.combined, encode64(s.credential.Salt), s.credential.Iterations)
	s.said = bare + "," + answer
	return []byte(answer), nil
}

// final reads c=header,r=nonces,p=proof, and answers with the server's own proof.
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
	// Some clients (librdkafka before 2.10) put their own nonce in front once more, which Kafka allows too.
	if values[0] != encode64([]byte(s.header)) || !strings.HasSuffix(values[1], s.combined) {
		return nil, errors.New("the client's second message does not belong to its first")
	}
	signed := s.said + "," + message[:at]
	signature := sign(s.newHash, s.credential.StoredKey, signed)
	if len(proof) != len(signature) {
		return nil, fmt.Errorf("%w: the proof has the wrong length", errMessage)
	}
	key := digest(s.newHash, xor(proof, signature))
	if subtle.ConstantTimeCompare(key, s.credential.StoredKey) != 1 || s.user == "" {
		return nil, errors.New("wrong user or password")
	}
	return []byte("v=" + encode64(sign(s.newHash, s.credential.ServerKey, signed))), nil
}
