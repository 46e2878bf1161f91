package login

import (
	"errors"
	"fmt"
	"slices"

	"gregor/internal/auth/oauth"
	"gregor/internal/auth/sasl"
	"gregor/internal/config"
)

// tokenChecker reads how a listener checks tokens. Only the login module of OAUTHBEARER lets it accept those without a signature, as in
// Kafka: a forgotten login configuration must not open it.
func (s settings) tokenChecker() (*oauth.Checker, error) {
	modules, err := s.modules()
	options, err := oauthOptions(modules, err)
	if err != nil {
		return nil, err
	}
	checker, err := oauth.NewChecker(s.lookup, options)
	if err != nil {
		return nil, err
	}
	if checker.Unsecured() && !slices.ContainsFunc(modules, func(m sasl.LoginModule) bool { return m.Class == sasl.OAuthModule }) {
		return nil, fmt.Errorf("sasl.enabled.mechanisms has OAUTHBEARER, but sasl.oauthbearer.jwks.endpoint.url is not set. Set it to the keys of "+
			"your identity provider, or for tokens that everybody can make set %ssasl.jaas.config to %q", s.prefix(), sasl.OAuthModule+" required;")
	}
	return checker, nil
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
