package keystore

import (
	"crypto/sha1"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/crypto/cryptobyte"
)

// The kinds of entries in JKS and JCEKS.
const (
	jksPrivateKey  = 1
	jksCertificate = 2
	jksSecretKey   = 3 // only in JCEKS
)

var errDamagedStore = errors.New("the store is damaged or cut off; restore it, and copy it as a binary file")

// jksEntries parses a JKS or JCEKS store, which consists of a magic number, a version, the entries,
// and a hash of the password and the preceding bytes.
func (r *reader) jksEntries(data []byte) (*entries, error) {
	in := cryptobyte.String(data)
	var version, count uint32
	if !in.Skip(4) || !in.ReadUint32(&version) || !in.ReadUint32(&count) || version < 1 || version > 2 {
		return nil, errDamagedStore
	}
	var named aliases
	for range count {
		var (
			kind  uint32
			alias cryptobyte.String
			entry aliasEntry
			ok    bool
		)
		// The 8 skipped bytes are the entry's creation date.
		if !in.ReadUint32(&kind) || !in.ReadUint16LengthPrefixed(&alias) || !in.Skip(8) {
			return nil, errDamagedStore
		}
		switch kind {
		case jksPrivateKey:
			entry.key, ok = readJKSKey(&in, version, string(alias))
		case jksCertificate:
			entry.trusted, ok = readJKSCertificate(&in, version)
		case jksSecretKey:
			ok = r.form == formJCEKS && skipSealedObject(&in)
		}
		if !ok {
			return nil, errDamagedStore
		}
		named.put(r, string(alias), entry)
	}
	// Like Java, skip the integrity check if no password is set.
	if r.Password != "" {
		if err := r.checkJKS(data[:len(data)-len(in)], in); err != nil {
			return nil, err
		}
	}
	return named.entries(), nil
}

func readJKSKey(in *cryptobyte.String, version uint32, alias string) (*keyEntry, bool) {
	key := &keyEntry{alias: alias}
	var count uint32
	if !readJKSBytes(in, &key.key.Data) || !in.ReadUint32(&count) {
		return nil, false
	}
	for range count {
		c, ok := readJKSCertificate(in, version)
		if !ok {
			return nil, false
		}
		key.certificates = append(key.certificates, c)
	}
	if count > 0 {
		key.own = key.certificates[0]
	}
	return key, true
}

func readJKSCertificate(in *cryptobyte.String, version uint32) (*certificate, bool) {
	var (
		kind cryptobyte.String // "X.509"
		der  []byte
	)
	if version == 2 && !in.ReadUint16LengthPrefixed(&kind) {
		return nil, false
	}
	if !readJKSBytes(in, &der) {
		return nil, false
	}
	c, _, err := readCertificate(der)
	return c, err == nil
}

func readJKSBytes(in *cryptobyte.String, out *[]byte) bool {
	var length uint32
	return in.ReadUint32(&length) && length <= MaxBytes && in.ReadBytes(out, int(length))
}

func (r *reader) checkJKS(content, rest []byte) error {
	if len(rest) < sha1.Size {
		return errDamagedStore
	}
	for _, password := range spellings(r.Password) {
		sum := hashOf(sha1.New(), utf16Bytes(password), []byte("Mighty Aphrodite"), content)
		if subtle.ConstantTimeCompare(sum, rest[:sha1.Size]) == 1 {
			return nil
		}
	}
	return r.wrongStorePassword()
}

func (r *reader) wrongStorePassword() error {
	return fmt.Errorf("%w in %s, or the store is damaged", ErrPassword, r.Names.Password)
}

// decryptJKSKey decrypts a JKS private key, and returns nil if the password is wrong. data consists
// of a salt, the key XORed with a stream of chained hashes, and a checksum.
func decryptJKSKey(data []byte, password string) []byte {
	if len(data) < 2*sha1.Size {
		return nil
	}
	secret := utf16Bytes(password)
	stream, check := data[:sha1.Size], data[len(data)-sha1.Size:]
	plain := slices.Clone(data[sha1.Size : len(data)-sha1.Size])
	for piece := range slices.Chunk(plain, sha1.Size) {
		stream = hashOf(sha1.New(), secret, stream)
		subtle.XORBytes(piece, piece, stream)
	}
	if subtle.ConstantTimeCompare(hashOf(sha1.New(), secret, plain), check) != 1 {
		return nil
	}
	return plain
}
