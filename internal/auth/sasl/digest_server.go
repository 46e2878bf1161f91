package sasl

import (
	"crypto/subtle"
	"errors"
	"fmt"
	"strings"
)

// digestServer is the server side of DIGEST-MD5. It answers the client's empty first message with a
// nonce, and the client's proof with its own proof.
type digestServer struct {
	nonce    string
	password func(user string) (string, bool)

	claimed string
	steps   int
}

// NewDigestServer starts the server side of a DIGEST-MD5 login for ZooKeeper. nonce must be fresh
// random text without quotes. password looks up a user's password.
func NewDigestServer(nonce string, password func(user string) (string, bool)) Server {
	return &digestServer{nonce: nonce, password: password}
}

func (s *digestServer) Claimed() string { return s.claimed }
func (s *digestServer) Terms() Terms    { return Terms{} }

func (s *digestServer) Next(message []byte) (answer []byte, user string, err error) {
	s.steps++
	switch {
	case s.steps == 1 && len(message) == 0:
		return fmt.Appendf(nil, `realm="%s",nonce="%s",charset=utf-8,algorithm=md5-sess`, digestRealm, s.nonce), "", nil
	case s.steps == 1:
		err = errors.New("the client's first message must be empty, because the server begins with DIGEST-MD5")
	case s.steps == 2:
		answer, user, err = s.check(message)
	default:
		err = errors.New("the login is over")
	}
	if err != nil {
		s.steps = 2 // make all further calls fail
		return nil, "", fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return answer, user, nil
}

// check verifies the client's proof, and returns the server's proof.
func (s *digestServer) check(message []byte) (answer []byte, user string, err error) {
	values, err := directives(message)
	if err != nil {
		return nil, "", err
	}
	l := digestLogin{
		user:    values["username"],
		realm:   values["realm"],
		nonce:   s.nonce,
		cnonce:  values["cnonce"],
		uri:     values["digest-uri"],
		authzid: values["authzid"],
	}
	s.claimed = l.user
	qop, hasQOP := values["qop"]
	switch {
	case l.user == "":
		return nil, "", fmt.Errorf("%w: no user name", errDigest)
	case l.cnonce == "":
		return nil, "", fmt.Errorf("%w: no nonce of the client", errDigest)
	case values["nonce"] != s.nonce || values["nc"] != firstUse:
		return nil, "", errors.New("the client's answer is for another login")
	case l.realm != digestRealm:
		return nil, "", fmt.Errorf("the client logs in at realm %.100q, but this is %s", l.realm, digestRealm)
	case !strings.EqualFold(l.uri, digestURI):
		return nil, "", fmt.Errorf("the client logs in at %.100q, but this is %s", l.uri, digestURI)
	case hasQOP && qop != "auth":
		return nil, "", fmt.Errorf("the client wants qop=%.100q, but only auth is supported; use TLS for encryption", qop)
	}
	password, known := s.password(l.user)
	// Compute the hash for unknown users too, so that timing does not reveal which users exist.
	// They must still fail, or the empty password would log them in.
	if subtle.ConstantTimeCompare([]byte(values["response"]), []byte(l.response(digestMethod, password))) != 1 || !known {
		return nil, "", errors.New("wrong user or password")
	}
	return []byte("rspauth=" + l.response("", password)), l.user, nil
}
