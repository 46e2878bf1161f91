package login

import (
	"crypto/sha256"
	"strings"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/auth/token"
	"gregor/internal/metadata"
)

// tokens looks up delegation tokens in the metadata. A token's HMAC is its SCRAM password.
type tokens struct {
	secret string // delegation.token.secret.key; "" disables tokens
	image  func() *metadata.Image
}

// find returns the SCRAM credential of a delegation token, and the token's owner, who becomes the
// client's principal.
//
// For an unknown token id, it returns a fake credential without running the costly key derivation,
// so that unauthenticated clients cannot keep the CPU busy. The faster response reveals that the id
// is unknown, but ids are 128 random bits and cannot be guessed anyway.
func (t tokens) find(mechanism, id string) (c sasl.ScramCredential, user string, expiresMs int64) {
	// The salt must be the same for every login and on every node. It must not depend on the
	// secret, or clients could use it to test guesses of the secret offline.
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
	// Check the expiry here, because an expired token stays in the metadata until the controller's
	// next cleanup.
	if !isUser || time.Now().UnixMilli() > expiresMs {
		return c, "", 0
	}
	return c, owner, expiresMs
}
