package login

import (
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
	salt := token.HMAC(t.secret, "salt of "+id)[:16] // the same at every login and on every node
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
