package sasl

import (
	"crypto/hmac"
	"errors"
	"fmt"
	"strings"
)

type digestClient struct {
	credentials Credentials
	nonce       string

	verify string // the expected rspauth in the server's final message
	steps  int
}

// NewDigestClient starts a DIGEST-MD5 login to a ZooKeeper server. nonce must be fresh random text
// without quotes.
func NewDigestClient(c Credentials, nonce string) Client {
	return &digestClient{credentials: c, nonce: nonce}
}

func (c *digestClient) Next(challenge []byte) (message []byte, done bool, err error) {
	c.steps++
	switch {
	case c.steps == 1 && challenge == nil:
		return []byte{}, false, nil
	case c.steps == 2:
		message, err = c.prove(challenge)
	case c.steps == 3:
		err = c.check(challenge)
		done = err == nil
	default:
		err = errors.New("the login is over")
	}
	if err != nil {
		c.steps = 3 // make all further calls fail
	}
	return message, done, err
}

// prove answers the server's challenge with a hash that proves knowledge of the password.
func (c *digestClient) prove(challenge []byte) ([]byte, error) {
	values, err := directives(challenge)
	if err != nil {
		return nil, err
	}
	qop, hasQOP := values["qop"]
	switch {
	case values["nonce"] == "":
		return nil, fmt.Errorf("%w: no nonce of the server", errDigest)
	case values["algorithm"] != "md5-sess":
		return nil, fmt.Errorf("the server asks for algorithm %.100q, but only md5-sess is supported", values["algorithm"])
	case hasQOP && !strings.Contains(","+strings.ReplaceAll(qop, " ", "")+",", ",auth,"):
		return nil, fmt.Errorf("the server asks for qop=%.100q, but only auth is supported", qop)
	}
	l := digestLogin{user: c.credentials.User, realm: values["realm"], nonce: values["nonce"], cnonce: c.nonce, uri: digestURI}
	c.verify = l.response("", c.credentials.Password)
	return fmt.Appendf(nil, `charset=utf-8,username=%s,realm=%s,nonce=%s,nc=%s,cnonce="%s",digest-uri="%s",response=%s,qop=auth`,
		quoted(l.user), quoted(l.realm), quoted(l.nonce), firstUse, l.cnonce, l.uri, l.response(digestMethod, c.credentials.Password)), nil
}

// check verifies the server's final message, which proves that the server knows the password.
func (c *digestClient) check(final []byte) error {
	values, err := directives(final)
	if err != nil {
		return err
	}
	if !hmac.Equal([]byte(values["rspauth"]), []byte(c.verify)) {
		return errors.New("the server does not know the password although it accepts the login, so it may be an impostor")
	}
	return nil
}
