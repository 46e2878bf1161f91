package login

import (
	"crypto/sha256"
	"strings"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/auth/token"
	"gregor/internal/metadata"
)

// tokens are the delegation tokens in the metadata. Their HMACs are the passwords of SCRAM.
type tokens struct {
	secret string // delegation.token.secret.key; "": there are no tokens
	image  func() *metadata.Image
}

// find returns what a server stores of the password of a token, and its owner, as who the client logs in. An id that does not exist gets
// a salt too, but costs no iterations, so that strangers cannot keep the processor busy. The time tells them nothing that they can use:
// ids are 128 random bits.
func (t tokens) find(mechanism, id string) (c sasl.ScramCredential, user string, expiresMs int64) {
	// The salt is the same at every login and on every node. If it came from the secret, strangers could test their guesses against it.
	sum := sha256.Sum256([]byte("salt of " + id))
	salt := sum[:16]
	var r *metadata.DelegationTokenRecord
	if t.image != nil {
		r = t.image().DelegationToken(id)
	}
	if r == nil {
		return sasl.SaltedCredential(mechanism, token.HMAC(t.secret, "key of "+id), salt, sasl.MinIterations), "", 0
	}
	c, err := sasl.NewScramCredential(mechanism, token.Password(t.secret, id), salt, sasl.MinIterations)
	if err != nil {
		return c, "", 0
	}
	expiresMs = min(r.ExpirationTimestamp, r.MaxTimestamp)
	owner, isUser := strings.CutPrefix(r.Owner, "User:")
	if !isUser || time.Now().UnixMilli() > expiresMs { // it is removed later, when the controller looks for expired tokens
		return c, "", 0
	}
	return c, owner, expiresMs
}
