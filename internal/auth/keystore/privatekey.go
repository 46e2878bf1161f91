package keystore

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/base/pemfile"
)

const (
	oidRSA    = "1.2.840.113549.1.1.1"
	oidRSAPSS = "1.2.840.113549.1.1.10"
	oidDSA    = "1.2.840.10040.4.1"
	oidEC     = "1.2.840.10045.2.1"
)

// minRSABits is the smallest key size with which crypto/rsa signs.
const minRSABits = 1024

var errNoKey = errors.New("it is damaged, or not a private key")

// encryptedKey is PKCS8's EncryptedPrivateKeyInfo (RFC 5958).
type encryptedKey struct {
	Algorithm pkix.AlgorithmIdentifier
	Data      []byte
}

// plainKey is PKCS8's PrivateKeyInfo.
type plainKey struct {
	Version   int
	Algorithm pkix.AlgorithmIdentifier
	Key       []byte
}

// privateKey decrypts a key if necessary, and parses it. It detects the format from the content,
// because PEM labels are often wrong.
func (r *reader) privateKey(b pemfile.Block) (crypto.Signer, error) {
	switch b.Label {
	case "DSA PRIVATE KEY":
		return nil, refuseKeyType(oidDSA)
	case "OPENSSH PRIVATE KEY":
		return nil, errors.New("it is a key of SSH; use the key for which the certificate was made")
	}
	var (
		encrypted encryptedKey
		der       []byte
		err       error
	)
	switch {
	case b.DEKInfo != "":
		der, err = decryptTraditional(b, r.keyPasswords())
	case unmarshalBER(b.Data, &encrypted) == nil:
		der, err = r.decrypt(encrypted.Algorithm, encrypted.Data, r.keyPasswords())
	default:
		der = b.Data
	}
	switch {
	case err == nil:
		return parsePrivateKey(der)
	case !errors.Is(err, ErrPassword):
		return nil, err
	case r.KeyPassword != "":
		return nil, fmt.Errorf("%w in %s", err, r.Names.KeyPassword)
	case r.form == formPEM || r.Password == "":
		return nil, fmt.Errorf("it is encrypted; set %s", r.Names.KeyPassword)
	}
	return nil, fmt.Errorf("%w; if the key's password differs from the store's, set %s", err, r.Names.KeyPassword)
}

// decryptTraditional decrypts a key in openssl's legacy PEM encryption, which the DEK-Info header
// describes.
func decryptTraditional(b pemfile.Block, passwords []string) ([]byte, error) {
	encrypted := &pem.Block{Headers: map[string]string{"DEK-Info": b.DEKInfo}, Bytes: b.Data}
	for _, password := range passwords {
		//lint:ignore SA1019 The weakness is a padding oracle, which a file of the operator does not offer to anybody.
		plain, err := x509.DecryptPEMBlock(encrypted, []byte(password))
		if err == nil && isOneSequence(plain) {
			return plain, nil
		}
		if err != nil && !errors.Is(err, x509.IncorrectPasswordError) {
			name, _, _ := strings.Cut(b.DEKInfo, ",")
			return nil, unsupportedError(fmt.Sprintf("it is encrypted with the cipher %s, which is not supported, or it is damaged", name))
		}
	}
	return nil, ErrPassword
}

// parsePrivateKey parses a PKCS8, PKCS1 or SEC1 key. It returns an error for a key that TLS cannot
// use.
func parsePrivateKey(ber []byte) (crypto.Signer, error) {
	der, _, err := toDER(ber)
	if err != nil {
		return nil, errNoKey
	}
	var info plainKey
	if _, err := asn1.Unmarshal(der, &info); err != nil {
		return parseTraditional(der)
	}
	algorithm := info.Algorithm.Algorithm.String()
	if algorithm == oidRSA || algorithm == oidRSAPSS {
		return parseRSA(info.Key)
	}
	key, err := x509.ParsePKCS8PrivateKey(der)
	if algorithm == oidEC {
		ec, _ := key.(*ecdsa.PrivateKey)
		return checkCurve(ec, info.Algorithm.Parameters.FullBytes)
	}
	if ed, ok := key.(ed25519.PrivateKey); ok && err == nil {
		return ed, nil
	}
	return nil, refuseKeyType(algorithm)
}

func parseTraditional(der []byte) (crypto.Signer, error) {
	var sec1 struct {
		Version int
		Key     []byte
		Curve   asn1.RawValue `asn1:"optional,tag:0"`
	}
	if _, err := asn1.Unmarshal(der, &sec1); err != nil {
		return parseRSA(der)
	}
	key, _ := x509.ParseECPrivateKey(der) // if parsing fails, checkCurve reports the cause
	return checkCurve(key, sec1.Curve.Bytes)
}

func parseRSA(der []byte) (crypto.Signer, error) {
	key, err := x509.ParsePKCS1PrivateKey(der)
	if err != nil {
		return nil, errNoKey
	}
	if bits := key.N.BitLen(); bits < minRSABits {
		return nil, needsNewKey(fmt.Sprintf("it is an RSA key of %d bits, which is not secure", bits))
	}
	return key, nil
}

// checkCurve returns the EC key if TLS can use it, and otherwise an error that explains why not.
// Pass a nil key if crypto/x509 could not parse it.
func checkCurve(key *ecdsa.PrivateKey, parameters []byte) (crypto.Signer, error) {
	if key != nil && key.Params().BitSize >= 256 {
		return key, nil
	}
	if len(parameters) > 0 && parameters[0] == tagSequence {
		return nil, needsNewKey("its curve is given by explicit parameters instead of a name, which TLS does not allow")
	}
	var curve asn1.ObjectIdentifier
	if _, err := asn1.Unmarshal(parameters, &curve); err != nil {
		return nil, errNoKey
	}
	name := curve.String()
	switch name {
	case "1.2.840.10045.3.1.7", "1.3.132.0.34", "1.3.132.0.35": // a supported curve, so the key must be damaged
		return nil, errNoKey
	case "1.3.132.0.10":
		name = "secp256k1"
	case "1.3.132.0.33":
		name = "P-224"
	case "1.3.36.3.3.2.8.1.1.7", "1.3.36.3.3.2.8.1.1.11", "1.3.36.3.3.2.8.1.1.13":
		name = "brainpool"
	}
	return nil, needsNewKey(fmt.Sprintf("it is on the curve %s, which gregor's TLS cannot use", name))
}

func refuseKeyType(oid string) error {
	return needsNewKey(fmt.Sprintf("it is of the type %s, which gregor's TLS cannot use", keyTypeName(oid)))
}

func keyTypeName(oid string) string {
	switch oid {
	case oidDSA:
		return "DSA"
	case oidRSAPSS:
		return "RSASSA-PSS"
	case "1.3.101.110":
		return "X25519"
	case "1.3.101.113":
		return "Ed448"
	case "2.16.840.1.101.3.4.3.17", "2.16.840.1.101.3.4.3.18", "2.16.840.1.101.3.4.3.19":
		return "ML-DSA"
	}
	return oid
}
