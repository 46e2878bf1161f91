package oauth

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// The claims that every token has: when it was issued, and when it expires, in seconds.
const (
	issuedClaim  = "iat"
	expiresClaim = "exp"
)

// unsecured validates unsigned tokens, like Kafka's OAuthBearerUnsecuredValidatorCallbackHandler.
type unsecured struct {
	expected expectations
	sub      string // name of the claim that contains the user
	skew     time.Duration
}

// newUnsecured reads the unsecuredValidator* JAAS options. It returns an error if other settings
// suggest that the operator expects signatures to be checked.
func newUnsecured(s Settings, options map[string]string) (*unsecured, error) {
	if err := refuseChecksOfSignatures(s); err != nil {
		return nil, err
	}
	u := &unsecured{expected: newExpectations(s, options, "scope"), sub: option(options, "unsecuredValidatorPrincipalClaimName", "sub")}
	const skew = "unsecuredValidatorAllowableClockSkewMs"
	ms, err := strconv.ParseInt(option(options, skew, "0"), 10, 32)
	if err != nil || ms < 0 {
		return u, fmt.Errorf("the option %s of the login configuration must be a number, 0 or more", skew)
	}
	u.skew = time.Duration(ms) * time.Millisecond
	return u, nil
}

// IsUnsecuredHandler reports whether class names one of Kafka's callback handlers for unsigned
// tokens. It does not validate the name: NewChecker and NewSource refuse unknown classes.
func IsUnsecuredHandler(class string) bool { return strings.Contains(class, "internals.unsecured.") }

// IsForSignedTokens reports whether key is a token validation setting that Kafka's unsecured
// handler ignores.
func IsForSignedTokens(key string) bool {
	return key == keysURL || key == issuerKey || key == audienceKey || key == validatorClass
}

func refuseChecksOfSignatures(s Settings) error {
	if s.get(keysURL) != "" {
		return fmt.Errorf("%s asks to check signatures, but the class in %s checks none. Remove that class, or for tokens that "+
			"everybody can make give this listener an empty %[1]s", keysURL, ServerHandler)
	}
	class, err := s.class(validatorClass)
	if err != nil {
		return err
	}
	asked := ""
	switch {
	case class == "BrokerJwtValidator":
		asked = validatorClass
	// If the operator has explicitly chosen the unsecured handler, issuer and audience may be set,
	// and are checked.
	case s.get(ServerHandler) != "":
	// An issuer that is a URL names an identity provider, whose keys were forgotten. Setups for
	// development make up a plain name, with which Kafka accepts unsigned tokens too.
	case strings.Contains(s.get(issuerKey), "://"):
		asked = issuerKey
	case s.get(audienceKey) != "" && s.get(issuerKey) == "":
		asked = audienceKey
	}
	if asked != "" {
		return fmt.Errorf("%s is set, but %s is not, so everybody could make a token. Set it to the keys of your identity provider (JWKS)",
			asked, keysURL)
	}
	return nil
}

func option(options map[string]string, name, def string) string {
	return cmp.Or(strings.TrimSpace(options[name]), def)
}

func (u *unsecured) check(token string, now time.Time) (user string, expires time.Time, err error) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 || parts[2] != "" {
		return "", expires, errors.New("the token has a signature, but this listener has no keys to check it (" + keysURL + ")")
	}
	header, err := decode(parts[0])
	if err != nil || header["alg"] != "none" {
		return "", expires, errors.New("an unsigned token must have the algorithm none")
	}
	claims, err := decode(parts[1])
	if err != nil {
		return "", expires, err
	}
	expires, ok := timeOf(claims[expiresClaim])
	switch {
	case !ok:
		return "", expires, errors.New("the token does not say when it expires (claim exp)")
	case !now.Add(-u.skew).Before(expires):
		return "", expires, fmt.Errorf("the token has expired at %s", expires.UTC().Format(time.RFC3339))
	}
	if issued, ok := timeOf(claims[issuedClaim]); claims[issuedClaim] != nil &&
		(!ok || issued.After(now.Add(u.skew)) || !expires.After(issued)) {
		return "", expires, errors.New("the token was issued in the future, or after its end (claim iat)")
	}
	if err := u.expected.check(claims); err != nil {
		return "", expires, err
	}
	user, _ = claims[u.sub].(string)
	if strings.TrimSpace(user) == "" {
		return "", expires, fmt.Errorf("the token names no user (claim %s)", u.sub)
	}
	return user, expires, nil
}

// decode reads the header or the claims of a token.
func decode(part string) (map[string]any, error) {
	text, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(part, "="))
	if err != nil {
		return nil, errors.New("the token is not a JSON Web Token: it is not base64")
	}
	var values map[string]any
	if err := json.Unmarshal(text, &values); err != nil {
		return nil, errors.New("the token is not a JSON Web Token: it has no JSON")
	}
	return values, nil
}

// timeOf reads a claim with a time in seconds.
func timeOf(claim any) (time.Time, bool) {
	seconds, ok := claim.(float64)
	if !ok || seconds < 0 || seconds > 1e11 {
		return time.Time{}, false
	}
	return time.UnixMilli(int64(seconds * 1000)), true
}

// makeUnsecured builds an unsigned token from the unsecuredLogin* JAAS options, like Kafka's
// OAuthBearerUnsecuredLoginCallbackHandler.
func makeUnsecured(options map[string]string, now time.Time) (string, error) {
	seconds, err := strconv.ParseInt(option(options, "unsecuredLoginLifetimeSeconds", "3600"), 10, 32)
	if err != nil {
		return "", errors.New("the option unsecuredLoginLifetimeSeconds of the login configuration is not a number")
	}
	claims := map[string]any{}
	for name, value := range options {
		if claim, ok := strings.CutPrefix(name, "unsecuredLoginStringClaim_"); ok {
			claims[claim] = value
		} else if claim, ok := strings.CutPrefix(name, "unsecuredLoginListClaim_"); ok {
			claims[claim] = listOf(value)
		} else if claim, ok := strings.CutPrefix(name, "unsecuredLoginNumberClaim_"); ok {
			if claims[claim], err = strconv.ParseFloat(value, 64); err != nil {
				return "", fmt.Errorf("the option %s of the login configuration is not a number", name)
			}
		}
	}
	sub := option(options, "unsecuredLoginPrincipalClaimName", "sub")
	switch user, _ := claims[sub].(string); {
	case claims[issuedClaim] != nil || claims[expiresClaim] != nil:
		return "", errors.New("the login configuration cannot set the claims iat and exp; use unsecuredLoginLifetimeSeconds")
	case strings.TrimSpace(user) == "":
		return "", fmt.Errorf(
			`the login configuration does not say who logs in. Set sasl.oauthbearer.token.endpoint.url to get a token there, or make one for development with unsecuredLoginStringClaim_%s="alice"`,
			sub)
	}
	claims[issuedClaim], claims[expiresClaim] = float64(now.UnixMilli())/1000, float64(now.UnixMilli())/1000+float64(seconds)
	text, err := json.Marshal(claims)
	return base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + base64.RawURLEncoding.EncodeToString(text) + ".", err
}

// listOf parses a list claim whose first character is the separator, such as "|a|b".
func listOf(text string) []string {
	if len(text) <= 1 {
		return []string{}
	}
	return strings.Split(text[1:], text[:1])
}
