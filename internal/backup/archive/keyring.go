package archive

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"gregor/internal/tiered/layout"
)

const (
	fingerprintBytes = 16
	nonceBytes       = 12
	// sealRoom is more than encryption adds, with an RSA key of up to 16,384 bits.
	sealRoom = 4 << 10
)

// ErrNoKey is wrapped by the error for an object whose key pair was not given.
var ErrNoKey = errors.New("its key is missing")

// keyring encrypts and decrypts objects with the key pairs of tiered storage. An encrypted object
// has these parts:
//
//	the fingerprint of the key pair, as 16 hexadecimal digits
//	the length of the next part, in two bytes
//	the data key, encrypted with the key pair
//	a nonce, the content, and the tag of AES-256-GCM
//
// A keyring encrypts all objects with one data key, so that a reader needs RSA only once for them.
type keyring struct {
	pairs map[string]layout.KeyPair // by fingerprint
	// header has the first three parts of new objects. It is nil if they are not encrypted.
	header []byte
	sealer cipher.AEAD
	opened sync.Map // from a header to its cipher.AEAD
}

func newKeyring(o layout.Options) (*keyring, error) {
	k := &keyring{pairs: map[string]layout.KeyPair{}}
	for _, pair := range o.Keys {
		k.pairs[pair.Fingerprint()] = pair
	}
	if !o.Encrypt {
		return k, nil
	}
	pair := o.Keys[o.KeyID]
	dataKey, wrapped, err := pair.NewDataKey()
	if err != nil {
		return nil, err
	}
	k.header = binary.BigEndian.AppendUint16([]byte(pair.Fingerprint()), uint16(len(wrapped)))
	k.header = append(k.header, wrapped...)
	k.sealer, err = withCipher(dataKey, cipher.NewGCMWithRandomNonce)
	return k, err
}

func withCipher(dataKey []byte, mode func(cipher.Block) (cipher.AEAD, error)) (cipher.AEAD, error) {
	block, err := aes.NewCipher(dataKey)
	if err != nil {
		return nil, err
	}
	return mode(block)
}

// Encrypts reports whether new objects are encrypted.
func (a *Archive) Encrypts() bool { return a.keys.header != nil }

// Fingerprint returns that of the key pair for new objects, or "" if they are not encrypted.
func (a *Archive) Fingerprint() string {
	return string(a.keys.header[:min(len(a.keys.header), fingerprintBytes)])
}

// CheckKey returns an error that wraps [ErrNoKey] unless a generation can be decrypted.
func (a *Archive) CheckKey(g *Generation) error {
	if _, isGiven := a.keys.pairs[g.Key]; g.Key != "" && !isGiven {
		return fmt.Errorf("%s: %w", a.Key(g.Entry), noKey(g.Key))
	}
	return nil
}

func noKey(fingerprint string) error {
	return fmt.Errorf("%w: it is encrypted with the key that has the fingerprint %q", ErrNoKey, fingerprint)
}

// seal appends the encrypted form of content to dst. It can only be opened for the same purpose, so
// that one object cannot be passed off as another.
func (k *keyring) seal(dst, content []byte, purpose string) []byte {
	return k.sealer.Seal(append(dst, k.header...), nil, content, []byte(purpose))
}

// open decrypts in place.
func (k *keyring) open(stored []byte, purpose string) ([]byte, error) {
	headerBytes := fingerprintBytes + 2
	if len(stored) >= headerBytes {
		headerBytes += int(binary.BigEndian.Uint16(stored[fingerprintBytes:]))
	}
	if len(stored) < headerBytes+nonceBytes {
		return nil, fmt.Errorf("%w: it is too short to be encrypted", ErrDamaged)
	}
	opener, err := k.openerOf(string(stored[:headerBytes]))
	if err != nil {
		return nil, err
	}
	nonce, body := stored[headerBytes:headerBytes+nonceBytes], stored[headerBytes+nonceBytes:]
	content, err := opener.Open(body[:0], nonce, body, []byte(purpose))
	if err != nil {
		return nil, fmt.Errorf("%w: it was changed or renamed after its encryption", ErrDamaged)
	}
	return content, nil
}

func (k *keyring) openerOf(header string) (cipher.AEAD, error) {
	if opener, isKnown := k.opened.Load(header); isKnown {
		return opener.(cipher.AEAD), nil
	}
	pair, isGiven := k.pairs[header[:fingerprintBytes]]
	if !isGiven {
		return nil, noKey(header[:fingerprintBytes])
	}
	dataKey, err := pair.Unwrap([]byte(header[fingerprintBytes+2:]))
	if err != nil {
		return nil, fmt.Errorf("%w: its data key cannot be decrypted", ErrDamaged)
	}
	opener, err := withCipher(dataKey, cipher.NewGCM)
	if err != nil {
		return nil, fmt.Errorf("%w: %v", ErrDamaged, err)
	}
	k.opened.Store(header, opener)
	return opener, nil
}
