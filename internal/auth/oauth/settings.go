package oauth

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/properties"
)

// Settings looks up a setting, and reports whether it is set. A name that does not begin with
// "sasl." is a Java system property. For such a name the function must ignore listener prefixes and
// dynamic changes.
type Settings func(name string) (value string, ok bool)

// The settings with the URLs of the JWKS and of the token endpoint.
const (
	keysURL  = "sasl.oauthbearer.jwks.endpoint.url"
	tokenURL = "sasl.oauthbearer.token.endpoint.url"
)

// The settings with the required issuer and audience of a token.
const (
	issuerKey   = "sasl.oauthbearer.expected.issuer"
	audienceKey = "sasl.oauthbearer.expected.audience"
)

var defaults = map[string]string{
	"sasl.oauthbearer.clock.skew.seconds":                 "30",
	"sasl.oauthbearer.scope.claim.name":                   "scope",
	"sasl.oauthbearer.sub.claim.name":                     "sub",
	"sasl.oauthbearer.jwks.endpoint.refresh.ms":           "3600000",
	"sasl.oauthbearer.jwks.endpoint.retry.backoff.ms":     "100",
	"sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms": "10000",
	"sasl.login.connect.timeout.ms":                       "5000",
	"sasl.login.read.timeout.ms":                          "5000",
	"sasl.login.refresh.window.factor":                    "0.8",
	"sasl.login.refresh.buffer.seconds":                   "300",
}

func (s Settings) get(name string) string {
	value, _ := s(name)
	return cmp.Or(strings.TrimSpace(value), defaults[name])
}

func (s Settings) list(name string) []string { return properties.List(s.get(name)) }

func (s Settings) number(name string) (int64, error) {
	n, err := strconv.ParseInt(s.get(name), 10, 64)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("%s is %q, but must be a number, 0 or more", name, s.get(name))
	}
	return n, nil
}

// maxMilliseconds, about thirty years, caps configured durations so that adding and doubling them
// cannot overflow.
const maxMilliseconds = 1e12

func (s Settings) milliseconds(name string) (time.Duration, error) {
	n, err := s.number(name)
	return time.Duration(min(n, maxMilliseconds)) * time.Millisecond, err
}

// The settings with names of Java classes.
const (
	ServerHandler  = "sasl.server.callback.handler.class"
	LoginHandler   = "sasl.login.callback.handler.class"
	retrieverClass = "sasl.oauthbearer.jwt.retriever.class"
	validatorClass = "sasl.oauthbearer.jwt.validator.class"
)

const javaPackage = "org.apache.kafka.common.security.oauthbearer."

// classes lists, for each setting, the Kafka classes whose behavior this package implements.
var classes = map[string][]string{
	ServerHandler: {
		"OAuthBearerValidatorCallbackHandler", "secured.OAuthBearerValidatorCallbackHandler",
		"internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
	},
	LoginHandler: {
		"OAuthBearerLoginCallbackHandler", "secured.OAuthBearerLoginCallbackHandler",
		"internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler",
	},
	retrieverClass: {"DefaultJwtRetriever", "ClientCredentialsJwtRetriever", "FileJwtRetriever"},
	validatorClass: {"DefaultJwtValidator", "BrokerJwtValidator", "ClientJwtValidator"},
}

// IsKnown reports whether class is one of Kafka's built-in OAUTHBEARER classes for the setting.
func IsKnown(setting, class string) bool {
	name, ok := strings.CutPrefix(strings.TrimSpace(class), javaPackage)
	return ok && slices.Contains(classes[setting], name)
}

// class returns the name of the Java class that a setting selects, without the package. It returns
// "" if the setting is not set.
func (s Settings) class(setting string) (string, error) {
	class := strings.TrimPrefix(s.get(setting), "class ")
	if class != "" && !IsKnown(setting, class) {
		return "", fmt.Errorf("%s=%s is not supported, because this program cannot load Java classes; use %s%s",
			setting, class, javaPackage, strings.Join(classes[setting], ", "))
	}
	return strings.TrimPrefix(class, javaPackage), nil
}

// unsecured reports whether OAuth tokens are unsigned. The arguments name two settings: the
// callback handler class and the endpoint URL. If no handler is set, Kafka always uses unsigned
// tokens. gregor does so only if the URL is not set either.
func (s Settings) unsecured(handler, address string) (bool, error) {
	class, err := s.class(handler)
	return IsUnsecuredHandler(class) || class == "" && s.get(address) == "", err
}
