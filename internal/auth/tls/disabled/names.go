package disabled

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"strconv"
	"strings"
)

// Suite returns all names by which a list of disabled algorithms can refer to a cipher suite: its
// standard name, and the names of its key exchange, its cipher and its hash.
func Suite(name string) Use {
	names := []string{name}
	exchange, rest, before13 := strings.Cut(strings.TrimPrefix(name, "TLS_"), "_WITH_")
	if before13 {
		names = append(names, exchange)
		names = append(names, strings.Split(exchange, "_")...)
	} else {
		rest = exchange
	}
	last := strings.LastIndexByte(rest, '_')
	cipher, hash := rest[:last], rest[last+1:]
	names = append(names, cipher)
	if parts := strings.Split(cipher, "_"); parts[0] == "AES" {
		names = append(names, "AES", parts[2])
	} else if parts[0] == "CHACHA20" {
		names = append(names, "ChaCha20-Poly1305")
	}
	// A suite that ends in _SHA uses SHA-1 for the record MAC, and SHA-256 for the handshake.
	if hash == "SHA" {
		names = append(names, "SHA1", "SHA-1", "HmacSHA1")
		hash = "SHA256"
	}
	return Use{Names: append(append(names, hashNames(hash)...), "Hmac"+hash)}
}

// hashNames returns both spellings of a hash, such as SHA256 and SHA-256.
func hashNames(hash string) []string { return []string{hash, strings.Replace(hash, "SHA", "SHA-", 1)} }

// Curve returns the algorithm names and the key size of a NIST prime curve, such as P-256.
func Curve(bits int) Use {
	size := strconv.Itoa(bits)
	names := []string{"EC", "secp" + size + "r1", "NIST P-" + size}
	switch bits {
	case 256:
		names = append(names, "X9.62 prime256v1", "prime256v1", "1.2.840.10045.3.1.7")
	case 384:
		names = append(names, "1.3.132.0.34")
	case 521:
		names = append(names, "1.3.132.0.35")
	}
	return Use{Names: names, KeyBits: bits}
}

// X25519 returns the algorithm names and the key size of the X25519 key exchange.
func X25519() Use { return Use{Names: []string{"XDH", "x25519"}, KeyBits: 255} }

// Key returns the algorithm names and the size of a public key.
func Key(public any) Use {
	switch key := public.(type) {
	case *rsa.PublicKey:
		return Use{Names: []string{"RSA"}, KeyBits: key.N.BitLen()}
	case *ecdsa.PublicKey:
		return Curve(key.Params().BitSize)
	case ed25519.PublicKey:
		return Use{Names: []string{"EdDSA", "Ed25519"}, KeyBits: 255}
	}
	return Use{}
}

// Signature returns all names by which a list of disabled algorithms can refer to a TLS signature
// scheme. algorithm is RSA, RSASSA-PSS, ECDSA or Ed25519, and hash is empty for Ed25519.
func Signature(scheme, algorithm, hash string) Use {
	names := []string{scheme, algorithm}
	switch algorithm {
	case "Ed25519":
		return Use{Names: append(names, "EdDSA")}
	case "RSASSA-PSS":
		names = append(names, "RSA")
	case "ECDSA":
		names = append(names, "EC")
	}
	return Use{Names: append(append(names, hashNames(hash)...), hash+"with"+algorithm)}
}
