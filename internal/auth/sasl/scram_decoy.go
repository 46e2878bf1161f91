package sasl

import (
	"math/big"
	"strings"
)

// Decoy returns a fake credential for a user that does not exist, so that clients cannot probe for
// user names. The like argument is a real credential to imitate. The fake has the same iteration
// count and salt format, and its salt changes when the real credential gets a new password.
//
// The secret must be known to all nodes, but not to unauthenticated clients. It must not be derived
// from a password. Otherwise an attacker could crack that password offline, by computing the fake
// salt for each guess. For the same reason, Decoy does not use the keys of the real credential.
func Decoy(mechanism, secret, user string, like ScramCredential) ScramCredential {
	newHash := scramHashes[mechanism]
	seed := sign(newHash, []byte(secret), string(like.Salt))
	random := sign(newHash, seed, "salt "+user)
	for len(random) < len(like.Salt) {
		random = append(random, sign(newHash, seed, string(random))...)
	}
	// This key is not derived from any password, so no password matches it.
	key := sign(newHash, seed, "key "+user)
	return ScramCredential{Salt: saltLike(like.Salt, random), StoredKey: key, ServerKey: key, Iterations: like.Iterations}
}

// The alphabets of common textual salts.
const (
	hexSalt    = "0123456789abcdef"
	base32Salt = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"
	javaSalt   = "0123456789abcdefghijklmnopqrstuvwxyz"
	base64Salt = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
)

// saltLike converts random bytes into a salt with the same format as the given example. random must
// have at least 32 bytes, and be at least as long as the example.
func saltLike(like, random []byte) []byte {
	consistsOf := func(characters string) bool { return strings.Trim(string(like), characters) == "" }
	// Kafka's tools generate a salt as a 130-bit number in base 36.
	if consistsOf(javaSalt) && len(like) >= 24 && len(like) <= 26 {
		random[0] &= 0b11
		return new(big.Int).SetBytes(random[:17]).Append(nil, 36)
	}
	salt := random[:len(like)]
	for _, characters := range []string{hexSalt, base32Salt, javaSalt, base64Salt} {
		if !consistsOf(characters) {
			continue
		}
		for i, b := range salt {
			salt[i] = characters[int(b)%len(characters)]
		}
		break
	}
	return salt
}
