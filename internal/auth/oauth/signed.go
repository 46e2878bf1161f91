package oauth

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// signed validates signed tokens with the identity provider's keys.
type signed struct {
	keys     *keys
	expected expectations
	skew     time.Duration
	sub      string // name of the claim that contains the user
}

// algorithms lists all accepted signature algorithms. Each key accepts only some of them.
var algorithms = []string{
	"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA", "HS256", "HS384", "HS512",
}

func newSigned(s Settings, options map[string]string) (*signed, error) {
	if s.get(keysURL) == "" {
		return nil, fmt.Errorf("%s is not set: it must have the keys of your identity provider (JWKS)", keysURL)
	}
	if class, err := s.class(validatorClass); err != nil || class == "ClientJwtValidator" {
		return nil, errors.Join(err,
			fmt.Errorf("%s must be a class that checks signatures: %sBrokerJwtValidator", validatorClass, javaPackage))
	}
	c := &signed{
		expected: newExpectations(s, options, s.get("sasl.oauthbearer.scope.claim.name")),
		sub:      s.get("sasl.oauthbearer.sub.claim.name"),
	}
	allowed := func(name string) bool { return strings.EqualFold(s.get(name), "true") }
	if c.expected.audience == nil && !allowed("sasl.oauthbearer.allow.unverified.audience") {
		return nil, errors.New(audienceKey + " is not set: it must have the name of this cluster in the tokens (claim aud). " +
			"To accept tokens that are meant for others set sasl.oauthbearer.allow.unverified.audience=true")
	}
	if c.expected.issuer == "" && !allowed("sasl.oauthbearer.allow.unverified.issuer") {
		return nil, errors.New(issuerKey + " is not set: it must have the name of your identity provider in the tokens (claim iss). " +
			"To accept those of every issuer set sasl.oauthbearer.allow.unverified.issuer=true")
	}
	skew, err := s.number("sasl.oauthbearer.clock.skew.seconds")
	if err != nil {
		return nil, err
	}
	c.skew = time.Duration(skew) * time.Second
	c.keys, err = newKeys(s, options)
	return c, err
}

func (c *signed) check(token string, now time.Time) (user string, expires time.Time, err error) {
	set := c.keys.latest()
	claims, wantsOtherKey, err := c.verify(token, set, now)
	if wantsOtherKey {
		claims, _, err = c.verify(token, c.keys.newerThan(set), now)
	}
	if err != nil {
		return "", expires, fmt.Errorf("the token is not valid: %w", err)
	}
	issued, err := claims.GetIssuedAt()
	if err != nil || issued == nil {
		return "", expires, errors.New("the token does not say when it was issued (claim iat)")
	}
	until, _ := claims.GetExpirationTime() // verify has already required a valid exp claim
	begins, _ := claims.GetNotBefore()
	if until.Before(issued.Time) || begins != nil && until.Before(begins.Time) {
		return "", expires, errors.New("the token expires before it becomes valid (claims exp, iat and nbf)")
	}
	if err := c.expected.check(claims); err != nil {
		return "", expires, err
	}
	user, _ = claims[c.sub].(string)
	user = strings.TrimSpace(user)
	if user == "" {
		return "", expires, fmt.Errorf("the token names no user (claim %s)", c.sub)
	}
	return user, until.Time, nil
}

// verify checks the signature and validity period of a token. wantsOtherKey is true if the check
// failed, but a newer key set might verify the token.
func (c *signed) verify(text string, set *keySet, now time.Time) (claims jwt.MapClaims, wantsOtherKey bool, err error) {
	parser := jwt.NewParser(jwt.WithValidMethods(algorithms), jwt.WithLeeway(c.skew), jwt.WithExpirationRequired(), jwt.WithIssuedAt(),
		jwt.WithStrictDecoding(), jwt.WithTimeFunc(func() time.Time { return now }))
	claims = jwt.MapClaims{}
	needsKey := false
	_, err = parser.ParseWithClaims(text, claims, func(token *jwt.Token) (any, error) {
		if token.Header["crit"] != nil {
			return nil, errors.New("it has critical headers (crit) that are not known")
		}
		needsKey = true
		return c.candidates(set, token.Header)
	})
	return claims, needsKey && err != nil && !errors.Is(err, jwt.ErrTokenInvalidClaims), err
}

// candidates returns the keys that may have signed a token. There can be several if the token has
// no key id, or if keys share an id. Keys and URLs in the token's own header (jwk, jku, x5c, x5u)
// are never used, because the sender controls them.
func (c *signed) candidates(set *keySet, header map[string]any) (fitting jwt.VerificationKeySet, err error) {
	if set == nil || len(set.usable) == 0 {
		return fitting, c.keys.missing()
	}
	for _, k := range set.usable {
		if k.fits(header) {
			fitting.Keys = append(fitting.Keys, k.material)
		}
	}
	if len(fitting.Keys) == 0 {
		id, _ := header["kid"].(string)
		return fitting, fmt.Errorf("no usable key of the provider fits its header (kid %.100q, alg %v)", id, header["alg"])
	}
	return fitting, nil
}
