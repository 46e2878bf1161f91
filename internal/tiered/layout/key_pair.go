package layout

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha3"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/base/pemfile"
)

// minKeyBits is the size of the smallest RSA key that can encrypt a segment's data key, given the
// padding of OAEP with SHA3-512.
const minKeyBits = 8 * (2*64 + 2 + dataKeyBytes)

// KeyPair protects the data keys of segments. Each segment has a data key of its own, which its
// manifest holds in encrypted form.
type KeyPair struct {
	private *rsa.PrivateKey
}

// Fingerprint returns a short hash that identifies the key pair. It depends only on the public key.
func (k KeyPair) Fingerprint() string {
	sum := sha3.Sum256(k.private.N.Bytes())
	return fmt.Sprintf("%x", sum[:8])
}

// LoadKeyPair reads an RSA key pair from the contents of two PEM files. It rejects mismatched keys,
// because data encrypted with the public key could never be decrypted.
func LoadKeyPair(publicPEM, privatePEM []byte) (KeyPair, error) {
	public, err := parsePublicKey(publicPEM)
	if err != nil {
		return KeyPair{}, err
	}
	private, err := parsePrivateKey(privatePEM)
	if err != nil {
		return KeyPair{}, err
	}
	if !public.Equal(&private.PublicKey) {
		return KeyPair{}, errors.New("the public key does not belong to the private key")
	}
	return pairOf(private)
}

// LoadPrivateKey is like [LoadKeyPair], but takes the public key from the private one.
func LoadPrivateKey(privatePEM []byte) (KeyPair, error) {
	private, err := parsePrivateKey(privatePEM)
	if err != nil {
		return KeyPair{}, err
	}
	return pairOf(private)
}

func pairOf(private *rsa.PrivateKey) (KeyPair, error) {
	if private.N.BitLen() < minKeyBits {
		return KeyPair{}, fmt.Errorf("the key has %d bits, which is too few; use 2048 or more", private.N.BitLen())
	}
	return KeyPair{private: private}, nil
}

// NewDataKey returns a random key for AES-256, also in the form that only this pair can decrypt.
func (k KeyPair) NewDataKey() (dataKey, wrapped []byte, err error) {
	dataKey = make([]byte, dataKeyBytes)
	rand.Read(dataKey)
	wrapped, err = rsa.EncryptOAEP(sha3.New512(), rand.Reader, &k.private.PublicKey, dataKey, nil)
	return dataKey, wrapped, err
}

// Unwrap decrypts a key that [KeyPair.NewDataKey] has returned.
func (k KeyPair) Unwrap(wrapped []byte) (dataKey []byte, err error) {
	return rsa.DecryptOAEP(sha3.New512(), nil, k.private, wrapped, nil)
}

func parsePublicKey(text []byte) (*rsa.PublicKey, error) {
	return parseKey[*rsa.PublicKey](text, x509.ParsePKIXPublicKey, "the public key is not an RSA key in PEM format (BEGIN PUBLIC KEY)")
}

func parsePrivateKey(text []byte) (*rsa.PrivateKey, error) {
	return parseKey[*rsa.PrivateKey](text, x509.ParsePKCS8PrivateKey,
		"the private key is not an RSA key in PKCS #8 PEM format without a password (BEGIN PRIVATE KEY)")
}

// parseKey returns the first key of a type in a PEM file. Like Aiven's plugin, it ignores the
// labels of the blocks.
func parseKey[Key any](text []byte, parse func(der []byte) (any, error), refusal string) (none Key, err error) {
	contents, err := pemfile.Contents(text, "")
	if err != nil {
		return none, fmt.Errorf("%s: %w", refusal, err)
	}
	for _, der := range contents {
		parsed, err := parse(der)
		if key, ok := parsed.(Key); ok && err == nil {
			return key, nil
		}
	}
	return none, errors.New(refusal)
}

// newDataKey generates the encryption key of a new segment, and stores it in the manifest,
// encrypted with the configured key pair.
func (b *Bucket) newDataKey(m *Manifest) (*sealer, error) {
	id := b.o.KeyID
	pair := b.o.Keys[id]
	if pair.private == nil {
		return nil, fmt.Errorf("%w: encryption is on, but no key pair has the id %q", ErrNoKey, id)
	}
	if strings.TrimSpace(id) == "" || strings.Contains(id, ":") {
		return nil, fmt.Errorf("%w: the id %q cannot be stored; choose one that is not blank and has no ':'", ErrNoKey, id)
	}
	dataKey, wrapped, err := pair.NewDataKey()
	if err != nil {
		return nil, fmt.Errorf("encrypt the data key with the key pair %q: %w", id, err)
	}
	m.KeyID = id
	m.wrappedKey = wrapped
	m.aad = make([]byte, dataKeyBytes)
	rand.Read(m.aad)
	return newSealer(dataKey, m.aad)
}

// dataKeyOf decrypts a segment's data key, and returns a sealer for that key. It returns nil if the
// segment is not encrypted.
func (b *Bucket) dataKeyOf(m *Manifest, key string) (*sealer, error) {
	if m.KeyID == "" {
		return nil, nil
	}
	pair := b.o.Keys[m.KeyID]
	if pair.private == nil {
		return nil, fmt.Errorf("%w: %s is encrypted with the key pair %.100q, which is not configured", ErrNoKey, key, m.KeyID)
	}
	dataKey, err := pair.Unwrap(m.wrappedKey)
	if err != nil {
		return nil, fmt.Errorf("%w: the key pair %q does not decrypt %s; it was written with another pair of that id, or is damaged",
			ErrNoKey, m.KeyID, key)
	}
	s, err := newSealer(dataKey, m.aad)
	if err != nil {
		return nil, corrupt(key, "%v", err)
	}
	return s, nil
}
