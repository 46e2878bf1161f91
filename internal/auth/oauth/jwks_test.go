package oauth

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"maps"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

type object = map[string]any

var b64 = base64.RawURLEncoding.EncodeToString

// with returns a copy of o with the changes applied. A nil value deletes the member.
func with(o, changes object) object {
	o = maps.Clone(o)
	maps.Copy(o, changes)
	maps.DeleteFunc(o, func(_ string, value any) bool { return value == nil })
	return o
}

func setOf(keys ...any) string {
	text, _ := json.Marshal(object{"keys": append([]any{}, keys...)})
	return string(text)
}

func rsaKey(t testing.TB, name string) (*rsa.PrivateKey, object) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	key, err := jwt.ParseRSAPrivateKeyFromPEM(text)
	if err != nil {
		t.Fatal(err)
	}
	return key, object{"kty": "RSA", "kid": "k", "e": "AQAB", "n": b64(key.N.Bytes())}
}

func ecKey(t testing.TB, curve elliptic.Curve) (*ecdsa.PrivateKey, object) {
	t.Helper()
	key, err := ecdsa.GenerateKey(curve, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	point, _ := key.PublicKey.Bytes()
	half := 1 + len(point)/2
	return key, object{"kty": "EC", "kid": "k", "crv": curve.Params().Name, "x": b64(point[1:half]), "y": b64(point[half:])}
}

// sign returns a valid JWT for the user alice. Its key id ("kid") is "k", unless the header
// argument overrides it.
func sign(t testing.TB, algorithm string, key any, header object) string {
	t.Helper()
	now := time.Now().Unix()
	token := jwt.NewWithClaims(jwt.GetSigningMethod(algorithm),
		jwt.MapClaims{"sub": "alice", "iss": "https://login", "aud": "kafka", "iat": now, "exp": now + 3600})
	token.Header = with(object{"alg": algorithm, "kid": "k"}, header)
	text, err := token.SignedString(key)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestWhichKeysVerifyWhichTokens(t *testing.T) {
	private, good := rsaKey(t, "rsa2048.pem")
	shortPrivate, short := rsaKey(t, "rsa1024.pem")
	p256Private, p256 := ecKey(t, elliptic.P256())
	_, otherP256 := ecKey(t, elliptic.P256())
	p521Private, p521 := ecKey(t, elliptic.P521())
	edPublic, edPrivate, _ := ed25519.GenerateKey(rand.Reader)
	ed := object{"kty": "OKP", "kid": "k", "crv": "Ed25519", "x": b64(edPublic)}
	secret := []byte(strings.Repeat("s", 32))
	oct := object{"kty": "oct", "kid": "k", "k": b64(secret)}
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), p256Private)
	if err != nil {
		t.Fatal(err)
	}
	chain, thumbprint := []string{base64.StdEncoding.EncodeToString(der)}, sha1.Sum(der)
	publicDER, _ := x509.MarshalPKIXPublicKey(private.Public())
	withoutZeros := func(member string) string {
		n, _ := jwk(p521).number(member)
		return b64(n.Bytes())
	}
	rs256, es256 := sign(t, "RS256", private, nil), sign(t, "ES256", p256Private, nil)
	for _, test := range []struct {
		what, set, token string
		want             string // the expected error text, or "" for success
	}{
		{"RSA", setOf(good), rs256, ""},
		{"RSA with PSS", setOf(good), sign(t, "PS384", private, nil), ""},
		{"P-521 without zeros in front", setOf(with(p521, object{"x": withoutZeros("x"), "y": withoutZeros("y")})),
			sign(t, "ES512", p521Private, nil), ""},
		{"Ed25519", setOf(ed), sign(t, "EdDSA", edPrivate, nil), ""},
		{"Ed25519 by its new name", setOf(with(ed, object{"alg": "Ed25519"})), sign(t, "EdDSA", edPrivate, nil), ""},
		{"a zero in front", setOf(with(good, object{"n": b64(append([]byte{0}, private.N.Bytes()...)), "e": "AAEAAQ"})), rs256, ""},
		{"the other alphabet, padded", setOf(with(good, object{"n": base64.StdEncoding.EncodeToString(private.N.Bytes())})), rs256, ""},
		{"beside unknown and broken keys", setOf(object{"kty": "AKP"}, with(p256, object{"crv": "secp256k1"}),
			with(good, object{"n": "!"}), 5, nil, short, good), rs256, ""},
		{"two keys with one kid", setOf(otherP256, good, p256), es256, ""},
		{"no kid in the token", setOf(otherP256, with(p256, object{"kid": "b"})), sign(t, "ES256", p256Private, object{"kid": nil}), ""},
		{"no kid in the key", setOf(with(p256, object{"kid": nil})), es256, "fits its header"},
		{"a kid that is no text", setOf(p256), sign(t, "ES256", p256Private, object{"kid": []any{"k"}}), "fits its header"},
		{"a key for verifying", setOf(with(good, object{"use": "sig", "key_ops": []string{"verify"}, "alg": "RS256"})), rs256, ""},
		{"use enc", setOf(with(good, object{"use": "enc"})), rs256, "not meant for signatures (use)"},
		{"a use that is no text", setOf(with(good, object{"use": []string{"enc"}})), rs256, "not meant for signatures (use)"},
		{"key_ops encrypt", setOf(with(good, object{"key_ops": []string{"encrypt", "wrapKey"}})),
			rs256, "not meant for signatures (key_ops)"},
		{"alg RSA-OAEP", setOf(with(good, object{"alg": "RSA-OAEP-256"})), rs256, "not meant for signatures (alg)"},
		{"another alg", setOf(with(good, object{"alg": "PS256"})), rs256, "fits its header"},
		{"an alg of another curve", setOf(with(p256, object{"alg": "ES384"})), es256, `its algorithm is "ES384"`},
		{"a token of another curve", setOf(p521), es256, "fits its header"},
		{"a point beside the curve", setOf(with(p256, object{"y": otherP256["y"]})), es256, "not a point"},
		{"1,024 bits", setOf(short), sign(t, "RS256", shortPrivate, nil), "it has 1024 bits"},
		{"1,024 bits with zeros in front", setOf(with(short, object{"n": b64(shortPrivate.N.FillBytes(make([]byte, 256)))})),
			sign(t, "RS256", shortPrivate, nil), "it has 1024 bits"},
		{"the exponent 1", setOf(with(good, object{"e": "AQ"})), rs256, "not an RSA key"},
		{"a secret key", setOf(oct), sign(t, "HS256", secret, nil), ""},
		{"a secret key that is too short for the token", setOf(oct), sign(t, "HS512", secret, nil), "fits its header"},
		{"a short secret key", setOf(with(oct, object{"k": b64(secret[:31])})), sign(t, "HS256", secret[:31], nil), "it has 248 bits"},
		{"a public key as the secret", setOf(good), sign(t, "HS256", publicDER, nil), "fits its header"},
		{"a public Ed25519 key as the secret", setOf(ed), sign(t, "HS256", []byte(edPublic), nil), "fits its header"},
		{"x5t without x5c", setOf(with(good, object{"x5t": "AAAA"})), rs256, ""},
		{"x5c, and its x5t in the token", setOf(with(good, object{"x5c": chain})),
			sign(t, "RS256", private, object{"kid": nil, "x5t": b64(thumbprint[:])}), ""},
		{"x5c, and another x5t in the token",
			setOf(with(good, object{"x5c": chain})), sign(t, "RS256", private, object{"x5t": "AAAA"}), ""},
		{"only x5c", setOf(object{"kty": "RSA", "kid": "k", "x5c": chain}), rs256, ""},
		{"x5c of another key", setOf(with(p256, object{"x5c": chain})), es256, "has another key"},
		{"its own key in the header", setOf(otherP256), sign(t, "ES256", p256Private, object{"jwk": p256}), "signature"},
		{"a critical header", setOf(p256), sign(t, "ES256", p256Private, object{"crit": []string{"x"}}), "crit"},
		{"no keys", setOf(), rs256, "no key that can verify"},
		{"the description of a provider", `{"jwks_uri":"x"}`, rs256, "jwks_uri"},
	} {
		user, _, err := checker(t, write(t, filepath.Join(t.TempDir(), "keys.json"), test.set), nil).Check(test.token)
		if (err == nil) != (test.want == "") || err == nil && user != "alice" || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got user %q and error %v, want the error %q", test.what, user, err, test.want)
		}
	}
	if usable, skipped, _ := parseKeySet(setOf(oct), false); len(usable) != 0 || len(skipped) != 1 {
		t.Errorf("a secret key that a server publishes: got %d usable and the reasons %v, want it skipped", len(usable), skipped)
	}
}

// FuzzKeySet parses arbitrary text as a JWKS from a server. The usable keys must never include a
// key without an algorithm, a short RSA key, or a symmetric key.
func FuzzKeySet(f *testing.F) {
	_, good := rsaKey(f, "rsa2048.pem")
	_, p256 := ecKey(f, elliptic.P256())
	f.Add(setOf(good, p256, object{"kty": "OKP", "crv": "Ed25519", "x": p256["x"]},
		object{"kty": "oct", "k": p256["x"], "x5c": []string{"MAA="}}))
	f.Fuzz(func(t *testing.T, text string) {
		usable, _, _ := parseKeySet(text, false)
		for _, k := range usable {
			public, isRSA := k.material.(*rsa.PublicKey)
			if _, isSecret := k.material.([]byte); isSecret || len(k.algorithms) == 0 || isRSA && public.N.BitLen() < minRSABits {
				t.Fatalf("the key %+v is usable", k)
			}
		}
	})
}
