// Package token computes the HMAC of a delegation token (KIP-48). A client logs in with the token's
// id as the user name and its HMAC as the password. The metadata log stores the id, owner and
// timestamps, but not the HMAC, which every node derives from delegation.token.secret.key.
package token

import (
	"crypto/hmac"
	"crypto/sha512"
	"encoding/base64"
)

// SecretKey is the setting with the secret that all nodes share. Without it there are no delegation
// tokens.
const SecretKey = "delegation.token.secret.key"

// HMAC returns the HMAC of the token with this id.
func HMAC(secret, id string) []byte {
	h := hmac.New(sha512.New, []byte(secret))
	h.Write([]byte(id))
	return h.Sum(nil)
}

// Password returns the password with which a client logs in with a token: its HMAC in base64.
func Password(secret, id string) string { return base64.StdEncoding.EncodeToString(HMAC(secret, id)) }
