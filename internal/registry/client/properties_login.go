package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"gregor/internal/auth/clientconfig"
	"gregor/internal/auth/oauth"
	"gregor/internal/auth/tls"
)

// The settings that choose the login at a registry.
const (
	BasicSourceKey  = "basic.auth.credentials.source"
	BearerSourceKey = "bearer.auth.credentials.source"
)

const (
	userInfoKey = "basic.auth.user.info"
	tokenKey    = "bearer.auth.token"
)

// addLogin adds the configured credentials to o. Unlike Confluent's client, it uses a configured
// password or token even if the matching credentials.source setting is missing.
func (s properties) addLogin(o *Options) (err error) {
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

func (s properties) basicLogin() (user, password string, err error) {
	switch source := s[BasicSourceKey]; {
	case source == "URL", source == "" && s[userInfoKey] == "":
		return "", "", nil
	case source == "USER_INFO", source == "":
		user, password, ok := strings.Cut(s[userInfoKey], ":")
		if !ok || user == "" {
			return "", "", fmt.Errorf("%s must be USER:PASSWORD", userInfoKey)
		}
		return user, password, nil
	case source == "SASL_INHERIT":
		c, err := clientconfig.Credentials(s)
		return c.User, c.Password, err
	default:
		return "", "", fmt.Errorf("%s is %q, but must be USER_INFO, URL or SASL_INHERIT", BasicSourceKey, source)
	}
}

func (s properties) bearerLogin() (func(context.Context) (string, error), error) {
	var tokens *oauth.Source
	var err error
	switch source := s[BearerSourceKey]; {
	case source == "" && len(clientconfig.Below(s, "bearer.auth.")) == 0:
		return nil, nil
	case source == "STATIC_TOKEN", source == "":
		if s[tokenKey] == "" {
			return nil, fmt.Errorf("%s is not set; set it, or %s=OAUTHBEARER", tokenKey, BearerSourceKey)
		}
		return func(context.Context) (string, error) { return s[tokenKey], nil }, nil
	case source == "OAUTHBEARER":
		tokens, err = s.ownTokens()
	case source == "SASL_OAUTHBEARER_INHERIT":
		tokens, err = clientconfig.TokenSource(s.inKafkasNames())
	default:
		err = fmt.Errorf("%s is %q, but must be STATIC_TOKEN, OAUTHBEARER or SASL_OAUTHBEARER_INHERIT", BearerSourceKey, source)
	}
	if err != nil {
		return nil, err
	}
	return tokens.Token, nil
}

// ownTokens returns a token source for the bearer.auth.* settings. It connects to the identity
// provider with the registry's TLS settings.
func (s properties) ownTokens() (*oauth.Source, error) {
	for _, key := range []string{"bearer.auth.issuer.endpoint.url", "bearer.auth.client.id", "bearer.auth.client.secret"} {
		if s[key] == "" {
			return nil, fmt.Errorf("%s=OAUTHBEARER needs %s", BearerSourceKey, key)
		}
	}
	own := properties{}
	for key, value := range s {
		if !strings.HasPrefix(key, "sasl.") {
			own[key] = value
		}
	}
	return oauth.NewSource(oauth.Settings(tls.Properties(own.inKafkasNames())), own)
}

func (s properties) inKafkasNames() map[string]string {
	props := maps.Clone(s)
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
