package oauth

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/auth/sasl"

	"github.com/golang-jwt/jwt/v5"
)

// expectations are the claims that both signed and unsigned tokens must contain.
type expectations struct {
	audience []string // the token must name one of these audiences; nil accepts any
	issuer   string   // "" accepts any issuer
	scope    string   // name of the claim that lists the scopes
	scopes   []string // the token must have all of these scopes
}

// newExpectations reads the required claims from the settings and JAAS options. scope is the
// default name of the scope claim.
func newExpectations(s Settings, options map[string]string, scope string) expectations {
	return expectations{
		audience: s.list(audienceKey),
		issuer:   s.get(issuerKey),
		scope:    option(options, "unsecuredValidatorScopeClaimName", scope),
		scopes:   strings.Fields(options["unsecuredValidatorRequiredScope"]),
	}
}

func (e expectations) check(claims jwt.MapClaims) error {
	if issuer, _ := claims.GetIssuer(); e.issuer != "" && issuer != e.issuer {
		return fmt.Errorf("the token is from another issuer: %.100q, not %q (%s)", issuer, e.issuer, issuerKey)
	}
	audience, _ := claims.GetAudience()
	// If an audience is configured, reject even a token that names no audience. The provider might
	// have issued that token for another service.
	if e.audience != nil && !slices.ContainsFunc(audience, func(a string) bool { return slices.Contains(e.audience, a) }) {
		return fmt.Errorf("the token is for somebody else: %.100q, not %q (%s)",
			[]string(audience[:min(len(audience), 10)]), e.audience, audienceKey)
	}
	scopes, err := scopeOf(claims[e.scope])
	if err != nil {
		return fmt.Errorf("claim %s: %w", e.scope, err)
	}
	for _, scope := range e.scopes {
		if !scopes[scope] {
			return &sasl.TokenError{
				Status: "insufficient_scope",
				Scope:  "[" + strings.Join(e.scopes, ", ") + "]",
				Reason: "the token lacks the scope " + scope,
			}
		}
	}
	return nil
}

// scopeOf parses a scope claim, which is either a space-separated string or an array of strings.
func scopeOf(claim any) (map[string]bool, error) {
	scopes := map[string]bool{}
	switch claim := claim.(type) {
	case string:
		for scope := range strings.FieldsSeq(claim) {
			scopes[scope] = true
		}
	case []any:
		for _, one := range claim {
			text, ok := one.(string)
			if !ok || scopes[strings.TrimSpace(text)] {
				return nil, errors.New("it must be a list of different texts")
			}
			scopes[strings.TrimSpace(text)] = true
		}
	}
	return scopes, nil
}
