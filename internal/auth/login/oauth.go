package login

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/auth/oauth"
	"gregor/internal/auth/sasl"
	"gregor/internal/config"
)

// tokenChecker returns the OAUTHBEARER token checker for the listener's settings. Its arguments are
// the results of s.modules.
func (s settings) tokenChecker(found jaas, err error) (*oauth.Checker, error) {
	options, err := oauthOptions(found.modules, err)
	if err != nil {
		return nil, err
	}
	if err := s.forChecker().CheckAddresses(s.v.Static()); err != nil {
		return nil, err
	}
	checker, err := oauth.NewChecker(s.forChecker(), options)
	if err != nil {
		return nil, err
	}
	hasModule := slices.ContainsFunc(found.modules, func(m sasl.LoginModule) bool { return m.Class == sasl.OAuthModule })
	// As in Kafka, unsigned tokens require an explicit OAuthBearerLoginModule. Anyone can forge
	// such a token, so a forgotten setting must not open the listener to the network. On a loopback
	// listener, which is used for development, the module is optional.
	if checker.Unsecured() && !hasModule && !s.onLoopback() {
		return nil, fmt.Errorf(
			"sasl.enabled.mechanisms has OAUTHBEARER, but sasl.oauthbearer.jwks.endpoint.url is not set. Set it to the keys of "+
				"your identity provider, or for tokens that everybody can make set %ssasl.jaas.config to %q",
			s.prefix(), sasl.OAuthModule+" required;")
	}
	return checker, nil
}

func (s settings) onLoopback() bool {
	all, err := s.v.Listeners()
	return err == nil && slices.ContainsFunc(slices.Concat(all.Broker, all.Controller), func(l config.Listener) bool {
		return strings.EqualFold(l.Name, s.listener) && l.IsLoopback()
	})
}

// forChecker returns the settings with which a listener validates client tokens.
//
// A listener may opt into unsigned tokens, by selecting the unsecured handler in a
// listener-prefixed setting. As in Kafka, the listener then ignores the broker-wide settings for
// signed tokens, so the result omits them.
func (s settings) forChecker() oauth.Settings {
	name, handler := s.text(oauth.ServerHandler)
	if name == oauth.ServerHandler || !oauth.IsUnsecuredHandler(handler) {
		return s.lookup
	}
	return func(key string) (string, bool) {
		if name, _ := s.text(key); name == key && oauth.IsForSignedTokens(key) {
			return "", false
		}
		return s.lookup(key)
	}
}

// lookup implements [oauth.Settings]. Java system properties apply to the whole process, so they
// are looked up without the listener prefix.
func (s settings) lookup(key string) (string, bool) {
	if config.IsJava(key) {
		return s.v.Text(key)
	}
	value := s.value(key)
	return value, value != ""
}

// CheckTokenFile returns an error if this node reads its OAuth token from a file, and the file
// contains no well-formed token.
func (c *Client) CheckTokenFile() error {
	if c.tokens == nil {
		return nil
	}
	return c.tokens.CheckFile()
}

// oauthOptions returns the options of the first OAuthBearerLoginModule. A missing module is not an
// error, because the sasl.oauthbearer.* settings are enough to configure OAuth.
func oauthOptions(modules []sasl.LoginModule, err error) (map[string]string, error) {
	if err != nil && !errors.Is(err, errNoModules) {
		return nil, err
	}
	for _, m := range modules {
		if m.Class == sasl.OAuthModule {
			return m.Options, nil
		}
	}
	return map[string]string{}, nil
}

// refuseHandlers returns an error if a custom Java callback handler is configured, because gregor
// cannot run it. Kafka's own OAUTHBEARER handlers are accepted, since they may be set for all
// mechanisms at once.
func (s settings) refuseHandlers() error {
	for _, key := range []string{oauth.ServerHandler, oauth.LoginHandler} {
		if name, class := s.text(key); class != "" && !oauth.IsKnown(key, class) &&
			!config.Lookup(config.ScopeBroker, key).IsBuiltIn(class) {
			return fmt.Errorf(
				"%s=%s is not supported, because this program cannot load Java classes; remove it to check and send the passwords of the login configuration and of kafka-configs",
				name, class)
		}
	}
	return nil
}
