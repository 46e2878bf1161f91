package oauth

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/auth/tls"

	"github.com/golang-jwt/jwt/v5"
	"gregor/test/kit"
)

// provider is an identity provider with one key.
type provider struct {
	key *ecdsa.PrivateKey
	id  string
}

func newProvider(t testing.TB, id string) provider {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return provider{key, id}
}

// keys is the provider's JWKS.
func (p provider) keys() string {
	public, _ := p.key.PublicKey.Bytes()
	part := base64.RawURLEncoding.EncodeToString
	return fmt.Sprintf(`{"keys":[{"kty":"EC","crv":"P-256","use":"sig","alg":"ES256","kid":%q,"x":%q,"y":%q}]}`,
		p.id, part(public[1:33]), part(public[33:]))
}

// token returns a valid token with the given claims changed. A nil value deletes the claim.
func (p provider) token(t testing.TB, changes jwt.MapClaims) string {
	t.Helper()
	now := time.Now().Unix()
	claims := jwt.MapClaims{"sub": "alice", "iss": "https://login", "aud": []string{"other", "kafka"}, "iat": now, "exp": now + 3600}
	for name, value := range changes {
		claims[name] = value
		if value == nil {
			delete(claims, name)
		}
	}
	token := jwt.NewWithClaims(jwt.SigningMethodES256, claims)
	token.Header["kid"] = p.id
	text, err := token.SignedString(p.key)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func settingsOf(props map[string]string) Settings { return Settings(tls.Properties(props)) }

func checker(t testing.TB, url string, props map[string]string) *Checker {
	t.Helper()
	all := map[string]string{
		keysURL: url, "sasl.oauthbearer.expected.audience": "x, kafka", "sasl.oauthbearer.expected.issuer": "https://login",
	}
	for name, value := range props {
		all[name] = value
	}
	c, err := NewChecker(settingsOf(all), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close(nil) })
	return c
}

func write(t testing.TB, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return kit.FileURL(path)
}

func TestOnlyValidSignedTokensAreAccepted(t *testing.T) {
	p, other := newProvider(t, "one"), newProvider(t, "one")
	c := checker(t, write(t, filepath.Join(t.TempDir(), "keys.json"), p.keys()), nil)
	now := time.Now().Unix()
	good := p.token(t, nil)
	// test.want is a part of the expected error, or "" for success.
	for _, test := range []struct{ what, token, want string }{
		{"a good one", good, ""},
		{"one of another key", other.token(t, nil), "signature"},
		{"a cut one", good[:len(good)-5], "signature"},
		{"one with other claims",
			good[:strings.Index(good, ".")] + other.token(t, jwt.MapClaims{"sub": "bob"})[strings.Index(good, "."):], "signature"},
		{"an unsigned token must", unsecuredToken(t, "alice"), "not valid"},
		{"another issuer", p.token(t, jwt.MapClaims{"iss": "https://evil"}), "another issuer"},
		{"no issuer", p.token(t, jwt.MapClaims{"iss": nil}), "another issuer"},
		{"another audience", p.token(t, jwt.MapClaims{"aud": "other"}), "somebody else"},
		{"one audience", p.token(t, jwt.MapClaims{"aud": "kafka"}), ""},
		{"an expired one", p.token(t, jwt.MapClaims{"exp": now - 60}), "expired"},
		{"one that expired a moment ago", p.token(t, jwt.MapClaims{"iat": now - 100, "exp": now - 10}), ""},
		{"one that expired before it was issued", p.token(t, jwt.MapClaims{"exp": now - 10}), "before it becomes valid"},
		{"no end", p.token(t, jwt.MapClaims{"exp": nil}), "exp"},
		{"one of tomorrow", p.token(t, jwt.MapClaims{"nbf": now + 86400}), "not valid yet"},
		{"one issued tomorrow", p.token(t, jwt.MapClaims{"iat": now + 86400}), "before issued"},
		{"one without the time of issue", p.token(t, jwt.MapClaims{"iat": nil}), "iat"},
		{"no user", p.token(t, jwt.MapClaims{"sub": " "}), "names no user"},
		{"a number as the user", p.token(t, jwt.MapClaims{"sub": 5}), "names no user"},
		{"nothing", "", "not valid"},
	} {
		user, expiresMs, err := c.Check(test.token)
		switch {
		case test.want == "" && (err != nil || user != "alice" || expiresMs < (now-60)*1000):
			t.Errorf("%s: user %q until %d, %v", test.what, user, expiresMs, err)
		case test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)):
			t.Errorf("%s: user %q, %v, want %s", test.what, user, err, test.want)
		case err != nil && test.token != "" && strings.Contains(err.Error(), test.token):
			t.Errorf("%s: the error shows the token", test.what)
		}
	}
}

func TestInvalidSettingsAreRefused(t *testing.T) {
	const server, login = ServerHandler, LoginHandler
	for _, test := range []struct {
		props map[string]string
		want  string
	}{
		{map[string]string{keysURL: "https://h/k"}, "sasl.oauthbearer.expected.audience is not set"},
		{map[string]string{keysURL: "https://h/k", "sasl.oauthbearer.allow.unverified.audience": "true"},
			"sasl.oauthbearer.expected.issuer is not set"},
		{map[string]string{
			keysURL: "https://h/k", "sasl.oauthbearer.allow.unverified.audience": "true",
			"sasl.oauthbearer.allow.unverified.issuer": "true",
		}, ""},
		{map[string]string{keysURL: "ftp://h/k", "sasl.oauthbearer.expected.audience": "a", "sasl.oauthbearer.expected.issuer": "i"},
			keysURL + " is not a URL"},
		{map[string]string{server: javaPackage + "OAuthBearerValidatorCallbackHandler"}, keysURL + " is not set"},
		{map[string]string{server: "com.example.Handler"}, server + "=com.example.Handler is not supported"},
		{map[string]string{keysURL: "https://h/k", validatorClass: "com.example.V"}, validatorClass + "=com.example.V is not supported"},
		{map[string]string{
			keysURL: "https://h/k", "sasl.oauthbearer.expected.audience": "a",
			"sasl.oauthbearer.expected.issuer": "i", AllowedURLs: "https://x, https://h/k",
		}, ""},
		{map[string]string{keysURL: "https://h/k", "sasl.oauthbearer.expected.audience": "a",
			"sasl.oauthbearer.expected.issuer": "i", AllowedURLs: "https://h/"}, AllowedURLs},
		{map[string]string{issuerKey: "https://i"}, issuerKey + " is set, but " + keysURL + " is not"},
		{map[string]string{audienceKey: "a"}, audienceKey + " is set, but " + keysURL + " is not"},
		{map[string]string{validatorClass: javaPackage + "BrokerJwtValidator"}, validatorClass + " is set, but"},
		{map[string]string{validatorClass: "com.example.V"}, validatorClass + "=com.example.V is not supported"},
		{map[string]string{keysURL: "https://h/k", server: unsecuredHandler}, "checks none"},
		{nil, ""},
	} {
		_, err := NewChecker(settingsOf(test.props), nil)
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%v: %v, want %s", test.props, err, test.want)
		}
	}
	for _, test := range []struct {
		props, options map[string]string
		want           string
	}{
		{nil, nil, "does not say who logs in"},
		{nil, map[string]string{"unsecuredLoginStringClaim_sub": "alice", "unsecuredLoginNumberClaim_x": "opensesame"},
			"unsecuredLoginNumberClaim_x"},
		{nil, map[string]string{"unsecuredLoginStringClaim_sub": "alice", "unsecuredLoginNumberClaim_exp": "1"}, "iat and exp"},
		{map[string]string{tokenURL: "https://h/t"}, nil, "client.credentials.client.id"},
		{map[string]string{tokenURL: "https://h/t", "sasl.oauthbearer.assertion.file": "/a"}, nil, "sasl.oauthbearer.assertion"},
		{map[string]string{tokenURL: "https://h/t", retrieverClass: javaPackage + "JwtBearerJwtRetriever"}, nil, retrieverClass},
		{map[string]string{tokenURL: "https://h/t", validatorClass: "com.example.V"}, nil, validatorClass},
		{map[string]string{tokenURL: "https://h/t", login: "com.example.Handler"}, nil, login},
		{map[string]string{tokenURL: "https://h/t"}, map[string]string{"clientId": "a", "clientSecret": "opensesame"}, ""},
	} {
		_, err := NewSource(settingsOf(test.props), test.options)
		if (err == nil) != (test.want == "") ||
			err != nil && (!strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "opensesame")) {
			t.Errorf("%v %v: %v, want %s", test.props, test.options, err, test.want)
		}
	}
}

func unsecuredToken(t testing.TB, user string) string {
	t.Helper()
	token, err := makeUnsecured(map[string]string{"unsecuredLoginStringClaim_sub": user}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func TestClaimsOfUnsecuredTokensAreChecked(t *testing.T) {
	now := time.Now()
	for _, test := range []struct {
		login, server map[string]string
		after         time.Duration
		// want is a part of the expected error, or "" for success.
		want string
	}{
		{nil, nil, 0, ""},
		{nil, nil, time.Hour, "expired"},
		{nil, map[string]string{"unsecuredValidatorAllowableClockSkewMs": "1000"}, time.Hour, ""},
		{map[string]string{"unsecuredLoginLifetimeSeconds": "10"}, nil, 11 * time.Second, "expired"},
		{nil, nil, -time.Minute, "future"},
		{nil, map[string]string{"unsecuredValidatorRequiredScope": "a b"}, 0, "lacks the scope a"},
		{map[string]string{"unsecuredLoginListClaim_scope": "|b|a"}, map[string]string{"unsecuredValidatorRequiredScope": "a b"}, 0, ""},
		{map[string]string{"unsecuredLoginStringClaim_s": "a"},
			map[string]string{"unsecuredValidatorRequiredScope": "a", "unsecuredValidatorScopeClaimName": "s"}, 0, ""},
		{nil, map[string]string{"unsecuredValidatorPrincipalClaimName": "name"}, 0, "claim name"},
	} {
		options := map[string]string{"unsecuredLoginStringClaim_sub": `Ελένη, "=`}
		for name, value := range test.login {
			options[name] = value
		}
		token, err := makeUnsecured(options, now)
		if err != nil {
			t.Fatal(err)
		}
		u, err := newUnsecured(settingsOf(nil), test.server)
		if err != nil {
			t.Fatal(err)
		}
		user, _, err := u.check(token, now.Add(test.after))
		if (err == nil) != (test.want == "") || err == nil && user != `Ελένη, "=` ||
			err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%v %v: user %q, %v, want %s", test.login, test.server, user, err, test.want)
		}
	}
	if c, err := NewChecker(settingsOf(nil), nil); err != nil || !c.Unsecured() {
		t.Error(err)
	} else if _, _, err := c.Check(newProvider(t, "one").token(t, nil)); err == nil {
		t.Error("a signature that nobody has checked is accepted")
	}
}

// The client caches its token, and requests a new one before it expires. If the identity provider
// does not supply a new one, the client keeps using the cached token.
func TestSourceCachesAndRefreshesItsToken(t *testing.T) {
	p := newProvider(t, "one")
	var asked atomic.Int32
	var life atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		asked.Add(1)
		if r.FormValue("grant_type") != "client_credentials" || r.FormValue("scope") != "a b" ||
			id != "me" || secret != "opensesame" || life.Load() == 0 {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		fmt.Fprintf(w, `{"access_token":%q}`, p.token(t, jwt.MapClaims{"exp": time.Now().Unix() + life.Load()}))
	}))
	defer server.Close()
	newSource := func() *Source {
		props := map[string]string{
			tokenURL: server.URL, "sasl.oauthbearer.scope": "a b",
			"sasl.oauthbearer.client.credentials.client.id": "me", "sasl.login.refresh.window.factor": "0",
		}
		s, err := NewSource(settingsOf(props), map[string]string{"clientSecret": "opensesame", "extension_x": "y"})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	s := newSource()
	if _, err := s.Token(t.Context()); err == nil || strings.Contains(err.Error(), "opensesame") || s.Extensions["x"] != "y" {
		t.Errorf("%v", err)
	}
	life.Store(3600)
	first, err := s.Token(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	second, err := s.Token(t.Context())
	if err != nil || second == first {
		t.Errorf("no new token: %v", err)
	}
	life.Store(0)
	if last, err := s.Token(t.Context()); err != nil || last != second {
		t.Errorf("the last token is gone: %v", err)
	}
	next := newSource()
	next.Keep(s)
	if next.token != second {
		t.Error("a new connection forgets the token")
	}
	s.window, s.renew = 0.8, time.Time{}
	life.Store(3600)
	before := asked.Load()
	for range 5 {
		if _, err := s.Token(t.Context()); err != nil {
			t.Error(err)
		}
	}
	if n := asked.Load() - before; n != 1 {
		t.Errorf("the provider was asked %d times", n)
	}
}

// FuzzCheck checks that a forged token cannot log in as another user. The provider has signed a
// token only for alice.
func FuzzCheck(f *testing.F) {
	p := newProvider(f, "one")
	c := checker(f, write(f, filepath.Join(f.TempDir(), "keys.json"), p.keys()), nil)
	u, _ := newUnsecured(settingsOf(nil), nil)
	f.Add(p.token(f, nil))
	f.Add(unsecuredToken(f, "alice"))
	f.Add("e30.e30.")
	f.Fuzz(func(t *testing.T, token string) {
		if user, _, err := c.Check(token); err == nil && user != "alice" {
			t.Fatalf("%q logs in as %q", token, user)
		}
		if user, _, err := u.check(token, time.Now()); err == nil && user == "" {
			t.Fatalf("%q logs in as nobody", token)
		}
	})
}
