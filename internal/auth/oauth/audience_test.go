package oauth

import (
	"path/filepath"
	"strings"
	"testing"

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
