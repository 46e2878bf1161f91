package sasl

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"fmt"
	"hash"
)

var scramHashes = map[string]func() hash.Hash{ScramSHA256: sha256.New, ScramSHA512: sha512.New}

// Kafka's limits for the number of iterations of a stored password.
const (
	MinIterations = 4096
	MaxIterations = 16384
)

// ScramCredential is the stored form of a password. It is sufficient to verify a login, but not to
// log in.
type ScramCredential struct {
	Salt, StoredKey, ServerKey []byte
	Iterations                 int32
}

// IsScram reports whether mechanism is SCRAM-SHA-256 or SCRAM-SHA-512.
func IsScram(mechanism string) bool { return scramHashes[mechanism] != nil }

// NewScramCredential derives the stored credential from a password.
func NewScramCredential(mechanism, password string, salt []byte, iterations int32) (ScramCredential, error) {
	salted, err := SaltPassword(mechanism, password, salt, iterations)
	if err != nil {
		return ScramCredential{}, err
	}
	return SaltedCredential(mechanism, salted, salt, iterations), nil
}

// SaltedCredential derives the stored credential from an already salted password.
func SaltedCredential(mechanism string, salted, salt []byte, iterations int32) ScramCredential {
	newHash := scramHashes[mechanism]
	return ScramCredential{
		Salt: salt, Iterations: iterations,
		StoredKey: digest(newHash, sign(newHash, salted, "Client Key")), ServerKey: sign(newHash, salted, "Server Key"),
	}
}

// SaltPassword returns the SaltedPassword of RFC 5802, which AlterUserScramCredentials carries in
// place of the password. The result is sufficient to log in, so it must be kept secret.
func SaltPassword(mechanism, password string, salt []byte, iterations int32) ([]byte, error) {
	newHash := scramHashes[mechanism]
	if newHash == nil {
		return nil, fmt.Errorf("%q is not a SCRAM mechanism; use %s or %s", mechanism, ScramSHA256, ScramSHA512)
	}
	return saltPassword(newHash, password, salt, iterations)
}

func saltPassword(newHash func() hash.Hash, password string, salt []byte, iterations int32) ([]byte, error) {
	return pbkdf2.Key(newHash, password, salt, int(iterations), newHash().Size())
}

func sign(newHash func() hash.Hash, key []byte, text string) []byte {
	h := hmac.New(newHash, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

func digest(newHash func() hash.Hash, b []byte) []byte {
	h := newHash()
	h.Write(b)
	return h.Sum(nil)
}

// xor returns a XOR b. Both slices must have the same length.
func xor(a, b []byte) []byte {
	x := make([]byte, len(a))
	subtle.XORBytes(x, a, b)
	return x
}
