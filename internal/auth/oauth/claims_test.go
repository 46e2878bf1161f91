package oauth

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// A token that does not name the expected audience is refused, also if it names none at all.
func TestTokenMustNameTheAudience(t *testing.T) {
	p := newProvider(t, "one")
	c := checker(t, write(t, filepath.Join(t.TempDir(), "keys.json"), p.keys()), nil)
	for _, audience := range []any{nil, []string{}, "", 5, "Kafka", "kafka-test", []string{"a", "b"}} {
		user, _, err := c.Check(p.token(t, jwt.MapClaims{"aud": audience}))
		if err == nil || !strings.Contains(err.Error(), "sasl.oauthbearer.expected.audience") {
			t.Errorf("audience %#v: got user %q and error %v, want an error that names the expected audience", audience, user, err)
		}
	}
}

// unsecuredValidatorRequiredScope must apply to signed tokens too. Likewise, the expected issuer
// and audience must apply to unsigned tokens when the unsecured callback handler is configured
// explicitly.
func TestExpectationsCountForBothKindsOfTokens(t *testing.T) {
	p := newProvider(t, "one")
	keys := write(t, filepath.Join(t.TempDir(), "keys.json"), p.keys())
	props := map[string]string{keysURL: keys, issuerKey: "https://login", audienceKey: "kafka"}
	c, err := NewChecker(settingsOf(props), map[string]string{"unsecuredValidatorRequiredScope": "a b"})
	if err != nil {
		t.Fatal(err)
	}
	for scope, want := range map[string]bool{"b c a": true, "a": false, "": false} {
		if _, _, err := c.Check(p.token(t, jwt.MapClaims{"scope": scope})); (err == nil) != want {
			t.Errorf("scope %q: got %v, want accepted=%v", scope, err, want)
		}
	}
	props[keysURL], props[ServerHandler] = "", unsecuredHandler
	if c, err = NewChecker(settingsOf(props), nil); err != nil {
		t.Fatal(err)
	}
	for claims, want := range map[[2]string]bool{
		{"https://login", "kafka"}: true, {"other", "kafka"}: false, {"https://login", "other"}: false,
	} {
		token, _ := makeUnsecured(map[string]string{
			"unsecuredLoginStringClaim_sub": "alice", "unsecuredLoginStringClaim_iss": claims[0],
			"unsecuredLoginStringClaim_aud": claims[1],
		}, time.Now())
		if _, _, err := c.Check(token); (err == nil) != want {
			t.Errorf("issuer and audience %q: got %v, want accepted=%v", claims, err, want)
		}
	}
}

const unsecuredHandler = javaPackage + "internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"

func TestMadeUpIssuerWithoutKeysIsOnlyAProblem(t *testing.T) {
	c, err := NewChecker(settingsOf(map[string]string{issuerKey: "kafka", audienceKey: "users"}), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, found := c.Problem(); !found {
		t.Error("unsigned tokens are accepted without a problem")
	}
}
