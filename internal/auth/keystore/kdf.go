package keystore

import (
	"bytes"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"hash"
	"slices"

	"golang.org/x/crypto/scrypt"
)

const (
	oidPBKDF2 = "1.2.840.113549.1.5.12"
	oidScrypt = "1.3.6.1.4.1.11591.4.11"
)

const (
	// maxIterations is Java's limit on the iterations of one key derivation.
	maxIterations = 5_000_000
	// maxIterationsOfStore limits the total iterations of all key derivations for one store.
	maxIterationsOfStore = 20 * maxIterations
	// maxScryptBlocks limits scrypt to 64 MiB, which is twice what openssl allows.
	maxScryptBlocks = 64 << 20 / 128
)

// spend charges a key derivation's iterations against the limits. It is called before the
// derivation, so that a crafted file cannot use unbounded CPU time.
func (r *reader) spend(iterations int) error {
	switch {
	case iterations < 1:
		return errBER
	case iterations > maxIterations:
		return unsupportedError(fmt.Sprintf("it asks for %d iterations, and the limit is %d", iterations, maxIterations))
	case iterations > r.iterationsLeft:
		return errors.New("the entries of the store together ask for too many iterations")
	}
	r.iterationsLeft -= iterations
	return nil
}

func hashByOID(oid string) func() hash.Hash {
	switch oid {
	case "1.3.14.3.2.26":
		return sha1.New
	case "2.16.840.1.101.3.4.2.1":
		return sha256.New
	case "2.16.840.1.101.3.4.2.2":
		return sha512.New384
	case "2.16.840.1.101.3.4.2.3":
		return sha512.New
	case "2.16.840.1.101.3.4.2.4":
		return sha256.New224
	case "2.16.840.1.101.3.4.2.5":
		return sha512.New512_224
	case "2.16.840.1.101.3.4.2.6":
		return sha512.New512_256
	}
	return nil
}

func hashOfHMAC(oid string) func() hash.Hash {
	switch oid {
	case "1.2.840.113549.2.7":
		return sha1.New
	case "1.2.840.113549.2.8":
		return sha256.New224
	case "1.2.840.113549.2.9":
		return sha256.New
	case "1.2.840.113549.2.10":
		return sha512.New384
	case "1.2.840.113549.2.11":
		return sha512.New
	case "1.2.840.113549.2.12":
		return sha512.New512_224
	case "1.2.840.113549.2.13":
		return sha512.New512_256
	}
	return nil
}

func hashOf(h hash.Hash, parts ...[]byte) []byte {
	h.Reset()
	for _, part := range parts {
		h.Write(part)
	}
	return h.Sum(nil)
}

// rehash applies sum = h(sum + suffix) the given number of times. It overwrites sum.
func rehash(h hash.Hash, sum, suffix []byte, times int) []byte {
	for range times {
		h.Reset()
		h.Write(sum)
		h.Write(suffix)
		sum = h.Sum(sum[:0])
	}
	return sum
}

type pbkdf2Parameters struct {
	Salt       []byte
	Iterations int
	KeyBytes   int                      `asn1:"optional"`
	HMAC       pkix.AlgorithmIdentifier `asn1:"optional"`
}

// derivePBES2 derives a key with PBKDF2 or scrypt, as kdf specifies.
func (r *reader) derivePBES2(kdf pkix.AlgorithmIdentifier, password string, size int) ([]byte, error) {
	switch kdf.Algorithm.String() {
	case oidPBKDF2:
		var p pbkdf2Parameters
		if err := unmarshalBER(kdf.Parameters.FullBytes, &p); err != nil {
			return nil, err
		}
		return r.derivePBKDF2(p, password, size)
	case oidScrypt:
		return r.deriveScrypt(kdf.Parameters.FullBytes, password, size)
	}
	return nil, unsupportedError(fmt.Sprintf("its key derivation %s is not supported", kdf.Algorithm))
}

func (r *reader) derivePBKDF2(p pbkdf2Parameters, password string, size int) ([]byte, error) {
	newHash := sha1.New
	if p.HMAC.Algorithm != nil {
		newHash = hashOfHMAC(p.HMAC.Algorithm.String())
	}
	if newHash == nil {
		return nil, unsupportedError(fmt.Sprintf("its key derivation with %s is not supported", p.HMAC.Algorithm))
	}
	if err := r.spend(p.Iterations); err != nil {
		return nil, err
	}
	return pbkdf2.Key(newHash, password, p.Salt, p.Iterations, size)
}

func (r *reader) deriveScrypt(der []byte, password string, size int) ([]byte, error) {
	var p struct {
		Salt                         []byte
		Cost, BlockSize, Parallelism int
	}
	if err := unmarshalBER(der, &p); err != nil {
		return nil, err
	}
	if p.Cost < 2 || p.BlockSize < 1 || p.Parallelism < 1 {
		return nil, errBER
	}
	if p.Cost > maxScryptBlocks/p.BlockSize || p.BlockSize > 64 || p.Parallelism > 16 {
		return nil, unsupportedError("its parameters of scrypt ask for too much memory or time")
	}
	if err := r.spend(p.Cost * p.BlockSize * p.Parallelism); err != nil {
		return nil, err
	}
	return scrypt.Key([]byte(password), p.Salt, p.Cost, p.BlockSize, p.Parallelism, size)
}

// The purpose ids of the PKCS12 key derivation (RFC 7292, B.3).
const (
	purposeKey = 1
	purposeIV  = 2
	purposeMAC = 3
)

// derivePKCS12 implements the key derivation of RFC 7292, B.2.
func derivePKCS12(newHash func() hash.Hash, purpose byte, password string, salt []byte, iterations, size int) []byte {
	h := newHash()
	blockSize := h.BlockSize()
	prefix := bytes.Repeat([]byte{purpose}, blockSize)
	input := append(fillBlocks(salt, blockSize), fillBlocks(pkcs12Bytes(password), blockSize)...)
	var out []byte
	for {
		sum := rehash(h, hashOf(h, prefix, input), nil, iterations-1)
		out = append(out, sum...)
		if len(out) >= size {
			return out[:size]
		}
		// Treat each input block as a big-endian integer, and add addend+1 to it.
		addend := fillBlocks(sum, blockSize)
		for number := range slices.Chunk(input, blockSize) {
			carry := 1
			for i := blockSize - 1; i >= 0; i-- {
				carry += int(number[i]) + int(addend[i])
				number[i] = byte(carry)
				carry >>= 8
			}
		}
	}
}

// fillBlocks repeats data until its length is a multiple of blockSize.
func fillBlocks(data []byte, blockSize int) []byte {
	out := make([]byte, (len(data)+blockSize-1)/blockSize*blockSize)
	for i := range out {
		out[i] = data[i%len(data)]
	}
	return out
}

// deriveJCEKS implements the key derivation of Java's PBEWithMD5AndTripleDES. Each half of the
// 8-byte salt yields half of the output, which is split into key and IV.
func deriveJCEKS(password string, salt []byte, iterations int) (key, iv []byte) {
	first, second := slices.Clone(salt[:len(salt)/2]), salt[len(salt)/2:]
	if bytes.Equal(first, second) {
		slices.Reverse(first)
	}
	out := append(rehash(md5.New(), first, []byte(password), iterations),
		rehash(md5.New(), slices.Clone(second), []byte(password), iterations)...)
	return out[:24], out[24:]
}
