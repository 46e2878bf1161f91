package sasl

import (
	"math/big"
	"strings"
)

// Decoy is what a client gets to see of a user that does not exist, so that nobody can find out by asking which ones do. It has the
// iterations of a real credential and a salt of the same form, which changes when that credential's does: with a new password.
//
// secret is a text that all nodes have and strangers do not. It must not come from a password, and neither are the keys of the real
// credential used: a stranger could compute the salt for each guess, and so find the password without any further login.
func Decoy(mechanism, secret, user string, like ScramCredential) ScramCredential {
	newHash := scramHashes[mechanism]
	seed := sign(newHash, []byte(secret), string(like.Salt))
	random := sign(newHash, seed, "salt "+user)
	for len(random) < len(like.Salt) {
		random = append(random, sign(newHash, seed, string(random))...)
	}
	// Nobody knows a password for a stored key that is no hash.
	key := sign(newHash, seed, "key "+user)
	return ScramCredential{Salt: saltLike(like.Salt, random), StoredKey: key, ServerKey: key, Iterations: like.Iterations}
}

// The characters of salts that are text.
const (
	hexSalt    = "0123456789abcdef"
	base32Salt = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"
	javaSalt   = "0123456789abcdefghijklmnopqrstuvwxyz"
	base64Salt = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
)

// saltLike turns random bytes into a salt that the maker of another one could have made. There are at least 32 bytes, and as many as
// that salt has.
func saltLike(like, random []byte) []byte {
	consistsOf := func(characters string) bool { return strings.Trim(string(like), characters) == "" }
	if consistsOf(javaSalt) && len(like) >= 24 && len(like) <= 26 { // Kafka's tools write a number of 130 bits in base 36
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
