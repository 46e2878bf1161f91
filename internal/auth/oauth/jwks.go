package oauth

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
)

// These constants bound the size of the RSA keys that verify tokens. Shorter keys can be broken,
// and longer ones take too much time for each login.
const (
	minRSABits = 2048
	maxRSABits = 16384
)

// errNotForSignatures marks a key that is published for another purpose, such as the encryption key
// in every Keycloak JWKS.
var errNotForSignatures = errors.New("it is not meant for signatures")

// key is an identity provider's key for verifying token signatures (RFC 7517).
type key struct {
	id         string
	algorithms []string // the token algorithms that this key may verify
	material   any      // the key in the form that package jwt expects
}

// fits reports whether the key may verify a token with this header. The x5t thumbprint is ignored,
// because providers encode it inconsistently, and the signature check is what matters.
func (k key) fits(header map[string]any) bool {
	algorithm, _ := header["alg"].(string)
	if id := header["kid"]; id != nil && id != any(k.id) {
		return false
	}
	return slices.Contains(k.algorithms, algorithm)
}

// parseKeySet parses a JWKS. It skips unusable keys, and returns the reasons as its second result.
//
// Anyone who can read a symmetric key can sign tokens. So symmetric keys are accepted only if the
// private argument says that the JWKS is not public.
//
// If the text is not a JWKS, the error does not quote it. It could be the content of an unrelated,
// secret file.
func parseKeySet(text string, private bool) (usable []key, skipped []error, err error) {
	var set map[string]any
	if json.Unmarshal([]byte(text), &set) != nil {
		return nil, nil, errors.New(`it is not a set of keys (JWKS), which is JSON of the form {"keys":[...]}`)
	}
	entries, ok := set["keys"].([]any)
	if !ok && set["jwks_uri"] != nil {
		return nil, nil, errors.New("it describes the provider, and has no keys; use the address that it gives as jwks_uri")
	}
	if !ok {
		return nil, nil, errors.New(`it is not a set of keys (JWKS), because it has no list "keys"`)
	}
	for i, entry := range entries {
		members, _ := entry.(map[string]any)
		k, err := jwk(members).key(private)
		if err != nil {
			skipped = append(skipped, fmt.Errorf("key %d (kid %.100q): %w", i+1, jwk(members).text("kid"), err))
			continue
		}
		usable = append(usable, k)
	}
	return usable, skipped, nil
}

// jwk is one JSON Web Key of a set, as decoded JSON.
type jwk map[string]any

func (j jwk) text(name string) string {
	text, _ := j[name].(string)
	return text
}

// bytes decodes a base64 member. It accepts the standard and URL alphabets, with or without
// padding, because providers differ.
func (j jwk) bytes(name string) ([]byte, error) {
	b, err := decodeBase64(j.text(name))
	if err != nil || len(b) == 0 {
		return nil, fmt.Errorf("its member %s is missing or not base64", name)
	}
	return b, nil
}

func decodeBase64(text string) ([]byte, error) {
	return base64.RawURLEncoding.DecodeString(strings.NewReplacer("+", "-", "/", "_", "=", "", " ", "").Replace(text))
}

// number decodes the named field of the key from base64 into a big-endian integer. Leading zeros
// are allowed.
func (j jwk) number(name string) (*big.Int, error) {
	b, err := j.bytes(name)
	return new(big.Int).SetBytes(b), err
}

func (j jwk) key(private bool) (key, error) {
	if err := j.checkPurpose(); err != nil {
		return key{}, err
	}
	if j.text("kty") == "oct" && !private {
		return key{}, errors.New("it is a secret key, with which everybody who reads the address could sign; such a key must be in a file")
	}
	k := key{id: j.text("kid")}
	var err error
	if k.material, err = j.material(); err != nil {
		return key{}, err
	}
	if k.algorithms, err = algorithmsOf(k.material); err != nil {
		return key{}, err
	}
	if named := j.text("alg"); named != "" {
		if named == "Ed25519" { // RFC 9864's name for EdDSA with this curve
			named = "EdDSA"
		}
		if !slices.Contains(k.algorithms, named) {
			return key{}, fmt.Errorf("its algorithm is %.50q, but such a key verifies %s", named, strings.Join(k.algorithms, ", "))
		}
		k.algorithms = []string{named}
	}
	if certificate := j.certificate(); certificate != nil && !sameKey(k.material, certificate.PublicKey) {
		return key{}, errors.New("its certificate (x5c) has another key")
	}
	return k, nil
}

// checkPurpose returns an error if the key's use, key_ops or alg member shows that it is not for
// signatures.
func (j jwk) checkPurpose() error {
	if use := j["use"]; use != nil && use != any("sig") {
		return fmt.Errorf("%w (use)", errNotForSignatures)
	}
	operations, _ := j["key_ops"].([]any)
	if j["key_ops"] != nil && !slices.Contains(operations, any("verify")) {
		return fmt.Errorf("%w (key_ops)", errNotForSignatures)
	}
	for _, encryption := range []string{"RSA1_5", "RSA-OAEP", "ECDH-", "A128", "A192", "A256", "PBES2-", "dir"} {
		if strings.HasPrefix(j.text("alg"), encryption) {
			return fmt.Errorf("%w (alg)", errNotForSignatures)
		}
	}
	return nil
}

// certificate returns the first certificate in x5c, or nil if there is none or it cannot be parsed.
// It only serves as a container for the key. Trust comes from the JWKS address, so the
// certificate's issuer and expiry are not checked.
func (j jwk) certificate() *x509.Certificate {
	chain, _ := j["x5c"].([]any)
	if len(chain) == 0 {
		return nil
	}
	text, _ := chain[0].(string)
	der, err := decodeBase64(text)
	if err != nil {
		return nil
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return nil
	}
	return certificate
}

func sameKey(material, other any) bool {
	a, errA := x509.MarshalPKIXPublicKey(material)
	b, errB := x509.MarshalPKIXPublicKey(other)
	return errA == nil && errB == nil && slices.Equal(a, b)
}

func (j jwk) material() (any, error) {
	kind := j.text("kty")
	if j["n"] == nil && j["x"] == nil && kind != "oct" {
		if certificate := j.certificate(); certificate != nil {
			return certificate.PublicKey, nil
		}
	}
	switch kind {
	case "RSA":
		return j.rsaKey()
	case "EC":
		return j.ecdsaKey()
	case "OKP":
		return j.ed25519Key()
	case "oct":
		return j.bytes("k")
	}
	return nil, fmt.Errorf("its type (kty) %.50q is not supported", kind)
}

func (j jwk) rsaKey() (*rsa.PublicKey, error) {
	n, err := j.number("n")
	if err != nil {
		return nil, err
	}
	e, err := j.number("e")
	if err != nil {
		return nil, err
	}
	if n.Bit(0) == 0 || e.Bit(0) == 0 || e.BitLen() < 2 || e.BitLen() > 31 {
		return nil, errors.New("its members n and e are not an RSA key")
	}
	return &rsa.PublicKey{N: n, E: int(e.Int64())}, nil
}

func (j jwk) ecdsaKey() (*ecdsa.PublicKey, error) {
	curve := map[string]elliptic.Curve{"P-256": elliptic.P256(), "P-384": elliptic.P384(), "P-521": elliptic.P521()}[j.text("crv")]
	if curve == nil {
		return nil, fmt.Errorf("its curve %.50q is not supported", j.text("crv"))
	}
	size := (curve.Params().BitSize + 7) / 8
	point := []byte{4} // prefix of the uncompressed point encoding
	for _, name := range []string{"x", "y"} {
		coordinate, err := j.number(name)
		if err != nil {
			return nil, err
		}
		if coordinate.BitLen() > 8*size {
			return nil, fmt.Errorf("its member %s is too long for its curve", name)
		}
		point = append(point, coordinate.FillBytes(make([]byte, size))...)
	}
	public, err := ecdsa.ParseUncompressedPublicKey(curve, point)
	if err != nil {
		return nil, errors.New("its members x and y are not a point of its curve")
	}
	return public, nil
}

func (j jwk) ed25519Key() (ed25519.PublicKey, error) {
	if j.text("crv") != "Ed25519" {
		return nil, fmt.Errorf("its curve %.50q is not supported", j.text("crv"))
	}
	x, err := j.bytes("x")
	if err == nil && len(x) != ed25519.PublicKeySize {
		return nil, errors.New("its member x has the wrong length for its curve")
	}
	return x, err
}

// algorithmsOf returns the algorithms that fit a key's type and size. Binding algorithms to key
// types prevents the attack in which a token declares HS256, and uses a public key as the HMAC
// secret.
func algorithmsOf(material any) ([]string, error) {
	switch material := material.(type) {
	case *rsa.PublicKey:
		if bits := material.N.BitLen(); bits < minRSABits || bits > maxRSABits {
			return nil, fmt.Errorf("it has %d bits, but an RSA key must have %d to %d", bits, minRSABits, maxRSABits)
		}
		return []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"}, nil
	case *ecdsa.PublicKey:
		if name, ok := map[string]string{"P-256": "ES256", "P-384": "ES384", "P-521": "ES512"}[material.Params().Name]; ok {
			return []string{name}, nil
		}
	case ed25519.PublicKey:
		return []string{"EdDSA"}, nil
	case []byte:
		if len(material) < 32 {
			return nil, fmt.Errorf("it has %d bits, but a secret key must have 256 or more", 8*len(material))
		}
		return []string{"HS256", "HS384", "HS512"}[:min(len(material)/16-1, 3)], nil
	}
	return nil, errors.New("the type of the key in its certificate (x5c) is not supported")
}
