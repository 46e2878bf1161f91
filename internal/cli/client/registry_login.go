package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	"gregor/internal/auth/oauth"
	"gregor/internal/auth/sasl"
	"gregor/internal/auth/tls"
	"gregor/internal/cli/tool"
	registry "gregor/internal/registry/client"
)

const (
	basicSourceKey  = "basic.auth.credentials.source"
	bearerSourceKey = "bearer.auth.credentials.source"
	userInfoKey     = "basic.auth.user.info"
	tokenKey        = "bearer.auth.token"
)

// WithBrokerSecurity returns a copy of props, the settings of a schema registry client. It fills in
// missing TLS and login settings from the broker connection, because gregor's registry shares the
// cluster's certificates and users. The caller must check IsHTTPS first: HTTP Basic authentication,
// unlike SCRAM, sends the password itself.
func WithBrokerSecurity(props, ofBrokers map[string]string) map[string]string {
	props = tool.Merge(props)
	if len(tool.Below(props, RegistryPrefix+"ssl.")) == 0 {
		for key, value := range tool.Below(ofBrokers, "ssl.") {
			props[RegistryPrefix+"ssl."+key] = value
		}
	}
	if _, useSASL, _ := protocol(ofBrokers); !useSASL || hasRegistryLogin(props) {
		return props
	}
	switch ofBrokers["sasl.mechanism"] {
	case sasl.OAuthBearer:
		props[bearerSourceKey] = "SASL_OAUTHBEARER_INHERIT"
	case sasl.Plain, sasl.ScramSHA256, sasl.ScramSHA512:
		props[basicSourceKey] = "SASL_INHERIT"
	}
	return props
}

// IsOnHostsOf reports whether every URL in a list points to the host of a bootstrap server. The
// broker credentials are meant only for those hosts.
func IsOnHostsOf(bootstrap, urls string) bool {
	hosts := map[string]bool{}
	for address := range strings.SplitSeq(bootstrap, ",") {
		host, _, err := net.SplitHostPort(strings.TrimSpace(address))
		hosts[host] = err == nil
	}
	for text := range strings.SplitSeq(urls, ",") {
		u, err := url.Parse(strings.TrimSpace(text))
		if err != nil || !hosts[u.Hostname()] {
			return false
		}
	}
	return true
}

func hasRegistryLogin(props map[string]string) bool {
	for key := range props {
		if strings.Contains(key, "basic.auth.") || strings.Contains(key, "bearer.auth.") {
			return true
		}
	}
	return strings.Contains(props[RegistryURLKey], "@")
}

// addLogin adds the configured credentials to o. Unlike Confluent's client, it uses a configured
// password or token even if the matching credentials.source setting is missing.
func (s registrySettings) addLogin(o *registry.Options) (err error) {
	o.User, o.Password, err = s.basicLogin()
	if err != nil {
		return err
	}
	o.Token, err = s.bearerLogin()
	if err == nil && o.Token != nil && o.User != "" {
		return errors.New("the registry takes one login, but both basic.auth.* and bearer.auth.* are set; remove one of them")
	}
	return err
}

func (s registrySettings) basicLogin() (user, password string, err error) {
	switch source := s[basicSourceKey]; {
	case source == "URL", source == "" && s[userInfoKey] == "":
		return "", "", nil
	case source == "USER_INFO", source == "":
		user, password, ok := strings.Cut(s[userInfoKey], ":")
		if !ok || user == "" {
			return "", "", fmt.Errorf("%s must be USER:PASSWORD", userInfoKey)
		}
		return user, password, nil
	case source == "SASL_INHERIT":
		c, err := credentials(s)
		return c.User, c.Password, err
	default:
		return "", "", fmt.Errorf("%s is %q, but must be USER_INFO, URL or SASL_INHERIT", basicSourceKey, source)
	}
}

func (s registrySettings) bearerLogin() (func(context.Context) (string, error), error) {
	var tokens *oauth.Source
	var err error
	switch source := s[bearerSourceKey]; {
	case source == "" && len(tool.Below(s, "bearer.auth.")) == 0:
		return nil, nil
	case source == "STATIC_TOKEN", source == "":
		if s[tokenKey] == "" {
			return nil, fmt.Errorf("%s is not set; set it, or %s=OAUTHBEARER", tokenKey, bearerSourceKey)
		}
		return func(context.Context) (string, error) { return s[tokenKey], nil }, nil
	case source == "OAUTHBEARER":
		tokens, err = s.ownTokens()
	case source == "SASL_OAUTHBEARER_INHERIT":
		tokens, err = tokenSource(s.inKafkasNames())
	default:
		err = fmt.Errorf("%s is %q, but must be STATIC_TOKEN, OAUTHBEARER or SASL_OAUTHBEARER_INHERIT", bearerSourceKey, source)
	}
	if err != nil {
		return nil, err
	}
	return tokens.Token, nil
}

// ownTokens returns a token source for the bearer.auth.* settings. It connects to the identity
// provider with the registry's TLS settings.
func (s registrySettings) ownTokens() (*oauth.Source, error) {
	for _, key := range []string{"bearer.auth.issuer.endpoint.url", "bearer.auth.client.id", "bearer.auth.client.secret"} {
		if s[key] == "" {
			return nil, fmt.Errorf("%s=OAUTHBEARER needs %s", bearerSourceKey, key)
		}
	}
	own := registrySettings{}
	for key, value := range s {
		if !strings.HasPrefix(key, "sasl.") {
			own[key] = value
		}
	}
	return oauth.NewSource(oauth.Settings(tls.Properties(own.inKafkasNames())), own)
}

func (s registrySettings) inKafkasNames() map[string]string {
	props := tool.Merge(s)
	for ours, kafkas := range map[string]string{
		"bearer.auth.issuer.endpoint.url": "sasl.oauthbearer.token.endpoint.url",
		"bearer.auth.client.id":           "sasl.oauthbearer.client.credentials.client.id",
		"bearer.auth.client.secret":       "sasl.oauthbearer.client.credentials.client.secret",
		"bearer.auth.scope":               "sasl.oauthbearer.scope",
	} {
		props[kafkas] = cmp.Or(s[ours], s[kafkas])
	}
	return props
}
