package sasl

import (
	"crypto/hmac"
	"errors"
	"fmt"
	"hash"
	"strconv"
	"strings"
)

// maxServerIterations limits the work that a server can demand of this client to about a second. It
// is higher than Kafka's MaxIterations.
const maxServerIterations = 1_000_000

type scramClient struct {
	credentials Credentials
	newHash     func() hash.Hash
	nonce       string

	bare   string // the client's first message without the GS2 header
	verify []byte // the expected signature in the server's final message
	steps  int
}

func (c *scramClient) Next(challenge []byte) (message []byte, done bool, err error) {
	defer func() {
		if err != nil {
			done, c.steps = false, 3 // make all further calls fail
		}
	}()
	c.steps++
	switch {
	case c.steps == 1 && challenge == nil:
		c.bare = "n=" + saslName(c.credentials.User) + ",r=" + c.nonce
		if c.credentials.Token {
			c.bare += ",tokenauth=true"
		}
		return []byte("n,," + c.bare), false, nil
	case c.steps == 2:
		message, err = c.prove(string(challenge))
		return message, false, err
	case c.steps == 3:
		return nil, true, c.check(string(challenge))
	}
	return nil, false, errors.New("the login is over")
}

// prove processes the server's first message, and returns the client's final message, which proves
// knowledge of the password.
func (c *scramClient) prove(first string) ([]byte, error) {
	values, _, err := attributes(first, "rsi")
	if err != nil {
		return nil, err
	}
	salt, err := decode64(values[1])
	if err != nil {
		return nil, err
	}
	iterations, err := strconv.Atoi(values[2])
	switch {
	case !strings.HasPrefix(values[0], c.nonce) || len(values[0]) == len(c.nonce) || !isNonce(values[0]):
		return nil, errors.New("the server's nonce does not begin with the client's")
	case err != nil || iterations < MinIterations || iterations > maxServerIterations:
		return nil, fmt.Errorf("the server asks for %.20q iterations, but %d to %d are allowed",
			values[2], MinIterations, maxServerIterations)
	}
	salted, err := saltPassword(c.newHash, c.credentials.Password, salt, int32(iterations))
	if err != nil {
		return nil, err
	}
	final := "c=" + encode64([]byte("n,,")) + ",r=" + values[0]
	signed := c.bare + "," + first + "," + final
	key := sign(c.newHash, salted, "Client Key")
	proof := xor(key, sign(c.newHash, digest(c.newHash, key), signed))
	c.verify = sign(c.newHash, sign(c.newHash, salted, "Server Key"), signed)
	return []byte(final + ",p=" + encode64(proof)), nil
}

// check verifies the server's signature, which proves that the server has the user's credential.
func (c *scramClient) check(final string) error {
	if reason, failed := strings.CutPrefix(final, "e="); failed {
		return fmt.Errorf("the server refuses the login: %.100q", reason)
	}
	values, _, err := attributes(final, "v")
	if err != nil {
		return err
	}
	if signature, err := decode64(values[0]); err != nil || !hmac.Equal(signature, c.verify) {
		return errors.New("the server does not know the password although it accepts the login, so it may be an impostor")
	}
	return nil
}
