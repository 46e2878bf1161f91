package keystore

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/md5"
	"crypto/rc4"
	"crypto/sha1"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"hash"
	"slices"
)

const (
	oidPBES2    = "1.2.840.113549.1.5.13"
	oidJKSKey   = "1.3.6.1.4.1.42.2.17.1.1"
	oidJCEKSKey = "1.3.6.1.4.1.42.2.19.1"
)

// A decrypter returns the plain text, or nil if the key is evidently wrong.
type decrypter func(key, iv, data []byte) []byte

// decrypt decrypts a private key or a group of PKCS12 entries by trying each password. A password
// is correct if the result is a valid ASN.1 SEQUENCE. Weak ciphers are supported only so that
// existing files can be read.
func (r *reader) decrypt(algorithm pkix.AlgorithmIdentifier, data []byte, passwords []string) ([]byte, error) {
	for _, password := range passwords {
		var (
			plain []byte
			err   error
		)
		switch algorithm.Algorithm.String() {
		case oidJKSKey:
			plain = decryptJKSKey(data, password)
		case oidPBES2:
			plain, err = r.decryptPBES2(algorithm.Parameters.FullBytes, data, password)
		default:
			plain, err = r.decryptPBES1(algorithm, data, password)
		}
		if err != nil {
			return nil, err
		}
		if isOneSequence(plain) {
			return plain, nil
		}
	}
	return nil, ErrPassword
}

// decryptPBES2 implements PBES2 decryption (RFC 8018, 6.2).
func (r *reader) decryptPBES2(der, data []byte, password string) ([]byte, error) {
	var wrapped struct { // old versions of Java wrote the name of the algorithm twice
		Algorithm  asn1.ObjectIdentifier
		Parameters asn1.RawValue
	}
	if unmarshalBER(der, &wrapped) == nil {
		der = wrapped.Parameters.FullBytes
	}
	var parameters struct{ KDF, Cipher pkix.AlgorithmIdentifier }
	if err := unmarshalBER(der, &parameters); err != nil {
		return nil, err
	}
	newCipher, keyBytes := aes.NewCipher, 0
	switch oid := parameters.Cipher.Algorithm.String(); oid {
	case "2.16.840.1.101.3.4.1.2":
		keyBytes = 16
	case "2.16.840.1.101.3.4.1.22":
		keyBytes = 24
	case "2.16.840.1.101.3.4.1.42":
		keyBytes = 32
	case "1.2.840.113549.3.7":
		newCipher, keyBytes = des.NewTripleDESCipher, 24
	default:
		return nil, unsupportedError(fmt.Sprintf("it is encrypted with the cipher %s, which is not supported", oid))
	}
	key, err := r.derivePBES2(parameters.KDF, password, keyBytes)
	if err != nil {
		return nil, err
	}
	return cbc(newCipher)(key, parameters.Cipher.Parameters.Bytes, data), nil
}

// oldScheme is a password-based encryption scheme whose only parameters are a salt and an iteration
// count: PBES1 (RFC 8018, 6.1), the PKCS12 schemes (RFC 7292, C), or the JCEKS scheme.
type oldScheme struct {
	derive  func(password string, salt []byte, iterations int) (key, iv []byte)
	decrypt decrypter
	legacy  bool // openssl 3 reads this scheme only with -legacy
}

func oldSchemeOf(oid string) (oldScheme, bool) {
	switch oid {
	case "1.2.840.113549.1.5.3":
		return oldScheme{pbkdf1(md5.New), cbc(des.NewCipher), true}, true
	case "1.2.840.113549.1.5.6":
		return oldScheme{pbkdf1(md5.New), cbc(newRC2), true}, true
	case "1.2.840.113549.1.5.10":
		return oldScheme{pbkdf1(sha1.New), cbc(des.NewCipher), true}, true
	case "1.2.840.113549.1.5.11":
		return oldScheme{pbkdf1(sha1.New), cbc(newRC2), true}, true
	case "1.2.840.113549.1.12.1.1":
		return oldScheme{pkcs12KDF(16), decryptRC4, true}, true
	case "1.2.840.113549.1.12.1.2":
		return oldScheme{pkcs12KDF(5), decryptRC4, true}, true
	case "1.2.840.113549.1.12.1.3":
		return oldScheme{pkcs12KDF(24), cbc(des.NewTripleDESCipher), false}, true
	case "1.2.840.113549.1.12.1.4":
		return oldScheme{pkcs12KDF(16), cbc(newTwoKeyTripleDES), false}, true
	case "1.2.840.113549.1.12.1.5":
		return oldScheme{pkcs12KDF(16), cbc(newRC2), true}, true
	case "1.2.840.113549.1.12.1.6":
		return oldScheme{pkcs12KDF(5), cbc(newRC2), true}, true
	case oidJCEKSKey:
		return oldScheme{deriveJCEKS, cbc(des.NewTripleDESCipher), false}, true
	}
	return oldScheme{}, false
}

func (r *reader) decryptPBES1(algorithm pkix.AlgorithmIdentifier, data []byte, password string) ([]byte, error) {
	scheme, ok := oldSchemeOf(algorithm.Algorithm.String())
	if !ok {
		return nil, unsupportedError(fmt.Sprintf("it is encrypted with the algorithm %s, which is not supported", algorithm.Algorithm))
	}
	r.needsLegacy = r.needsLegacy || scheme.legacy
	var parameters struct {
		Salt       []byte
		Iterations int
	}
	if err := unmarshalBER(algorithm.Parameters.FullBytes, &parameters); err != nil {
		return nil, err
	}
	if err := r.spend(parameters.Iterations); err != nil {
		return nil, err
	}
	key, iv := scheme.derive(password, parameters.Salt, parameters.Iterations)
	return scheme.decrypt(key, iv, data), nil
}

func pbkdf1(newHash func() hash.Hash) func(string, []byte, int) (key, iv []byte) {
	return func(password string, salt []byte, iterations int) (key, iv []byte) {
		sum := rehash(newHash(), append([]byte(password), salt...), nil, iterations)
		return sum[:8], sum[8:16]
	}
}

func pkcs12KDF(keyBytes int) func(string, []byte, int) (key, iv []byte) {
	return func(password string, salt []byte, iterations int) (key, iv []byte) {
		key = derivePKCS12(sha1.New, purposeKey, password, salt, iterations, keyBytes)
		iv = derivePKCS12(sha1.New, purposeIV, password, salt, iterations, 8)
		return key, iv
	}
}

func newTwoKeyTripleDES(key []byte) (cipher.Block, error) {
	return des.NewTripleDESCipher(slices.Concat(key, key[:8]))
}

func cbc(newCipher func(key []byte) (cipher.Block, error)) decrypter {
	return func(key, iv, data []byte) []byte {
		c, err := newCipher(key)
		if err != nil || len(iv) != c.BlockSize() || len(data) == 0 || len(data)%c.BlockSize() != 0 {
			return nil
		}
		plain := make([]byte, len(data))
		cipher.NewCBCDecrypter(c, iv).CryptBlocks(plain, data)
		padding := plain[len(plain)-1]
		plain, ok := bytes.CutSuffix(plain, bytes.Repeat([]byte{padding}, int(padding)))
		if !ok || padding == 0 {
			return nil
		}
		return plain
	}
}

func decryptRC4(key, _, data []byte) []byte {
	c, err := rc4.NewCipher(key)
	if err != nil {
		return nil
	}
	plain := make([]byte, len(data))
	c.XORKeyStream(plain, data)
	return plain
}
