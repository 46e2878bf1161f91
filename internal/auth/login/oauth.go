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

// tokenChecker reads how a listener checks tokens. As in Kafka, those without a signature need the login module of OAUTHBEARER: a forgotten
// login configuration must not open a listener to the network. On loopback, where that is for development, the module is optional.
func (s settings) tokenChecker() (*oauth.Checker, error) {
	modules, err := s.modules()
	options, err := oauthOptions(modules, err)
	if err != nil {
		return nil, err
	}
	checker, err := oauth.NewChecker(s.forChecker(), options)
	if err != nil {
		return nil, err
	}
	hasModule := slices.ContainsFunc(modules, func(m sasl.LoginModule) bool { return m.Class == sasl.OAuthModule })
	if checker.Unsecured() && !hasModule && !s.onLoopback() {
		return nil, fmt.Errorf("sasl.enabled.mechanisms has OAUTHBEARER, but sasl.oauthbearer.jwks.endpoint.url is not set. Set it to the keys of "+
			"your identity provider, or for tokens that everybody can make set %ssasl.jaas.config to %q", s.prefix(), sasl.OAuthModule+" required;")
	}
	return checker, nil
}

func (s settings) onLoopback() bool {
	all, err := s.v.Listeners()
	return err == nil && slices.ContainsFunc(slices.Concat(all.Broker, all.Controller), func(l config.Listener) bool {
		return strings.EqualFold(l.Name, s.listener) && l.IsLoopback()
	})
}

// forChecker is lookup for the tokens of clients. A listener whose own setting names the handler for tokens without a signature does not
// get the general settings for signed ones: those are for the other listeners, as in Kafka.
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

// lookup is an [oauth.Settings]. Java's properties are read without a prefix, because they count for the whole process.
func (s settings) lookup(key string) (string, bool) {
	if config.IsJava(key) {
		return s.v.Text(key)
	}
	value := s.value(key)
	return value, value != ""
}

// CheckTokenFile returns an error if this node logs in with the token in a file, and the file has none.
func (c *Client) CheckTokenFile() error {
	if c.tokens == nil {
		return nil
	}
	return c.tokens.CheckFile()
}

// oauthOptions are the options of the first login module for OAUTHBEARER. There may be none: the settings are enough.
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

// refuseHandlers refuses Java classes that would check the passwords of PLAIN and SCRAM. Those for OAUTHBEARER may be set for all mechanisms.
func (s settings) refuseHandlers() error {
	for _, key := range []string{oauth.ServerHandler, oauth.LoginHandler} {
		if name, class := s.text(key); class != "" && !oauth.IsKnown(key, class) && !config.Lookup(config.ScopeBroker, key).IsBuiltIn(class) {
			return fmt.Errorf("%s=%s is not supported, because this program cannot load Java classes; remove it to check and send the passwords of the login configuration and of kafka-configs", name, class)
		}
	}
	return nil
}
