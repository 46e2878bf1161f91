package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/auth/loginconfig"
	"gregor/internal/auth/oauth"
	"gregor/internal/auth/sasl"
	"gregor/internal/auth/tls"

	kgosasl "github.com/twmb/franz-go/pkg/sasl"
	kgooauth "github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// saslMechanism returns the configured SASL mechanism, or nil if security.protocol does not use
// SASL.
func saslMechanism(props map[string]string) (kgosasl.Mechanism, error) {
	_, use, err := protocol(props)
	if err != nil || !use {
		return nil, err
	}
	if props["sasl.mechanism"] == sasl.OAuthBearer {
		return bearer(props)
	}
	if cmp.Or(props["sasl.mechanism"], sasl.GSSAPI) == sasl.GSSAPI {
		return withKerberos(props)
	}
	c, err := credentials(props)
	if err != nil {
		return nil, err
	}
	withScram := scram.Auth{User: c.User, Pass: c.Password, IsToken: c.Token}
	switch name := props["sasl.mechanism"]; name {
	case sasl.Plain:
		return plain.Auth{User: c.User, Pass: c.Password}.AsMechanism(), nil
	case sasl.ScramSHA256:
		return withScram.AsSha256Mechanism(), nil
	case sasl.ScramSHA512:
		return withScram.AsSha512Mechanism(), nil
	default:
		return nil, fmt.Errorf(
			"sasl.mechanism is %q, which these tools do not support: set it to PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI",
			name)
	}
}

// credentialError is a failure to obtain an OAuth token or a Kerberos ticket.
type credentialError struct{ error }

func tokenSource(props map[string]string) (*oauth.Source, error) {
	modules, where, err := modules(props)
	if err != nil {
		return nil, err
	}
	options := map[string]string{}
	for _, m := range modules {
		if m.Class == sasl.OAuthModule {
			options = m.Options
		}
	}
	tokens, err := oauth.NewSource(oauth.Settings(tls.Properties(props)), options)
	if err == nil {
		err = tokens.CheckFile()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", where, err)
	}
	return tokens, nil
}

// bearer returns the OAUTHBEARER mechanism. It obtains a new token from the identity provider
// before the session expires.
func bearer(props map[string]string) (kgosasl.Mechanism, error) {
	tokens, err := tokenSource(props)
	if err != nil {
		return nil, err
	}
	return kgooauth.Oauth(func(ctx context.Context) (kgooauth.Auth, error) {
		token, err := tokens.Token(ctx)
		if err != nil {
			return kgooauth.Auth{}, credentialError{err}
		}
		return kgooauth.Auth{Token: token, Extensions: tokens.Extensions}, nil
	}), nil
}

// credentials returns the credentials from the first JAAS login module that contains any.
func credentials(props map[string]string) (sasl.Credentials, error) {
	modules, where, err := modules(props)
	if err != nil {
		return sasl.Credentials{}, err
	}
	c, err := sasl.CredentialsOf(modules...)
	if err != nil {
		return c, fmt.Errorf("%s: %w", where, err)
	}
	return c, nil
}

// modules returns the login modules from sasl.jaas.config, or else from a JAAS file. The second
// result describes their source, for error messages.
func modules(props map[string]string) (modules []sasl.LoginModule, where string, err error) {
	modules, where, err = findModules(props)
	if err != nil {
		return nil, "", err
	}
	err = loginconfig.Check(props, modules)
	if errors.Is(err, loginconfig.ErrUnknownModule) && len(modules) == 1 && isShortName(modules[0].Class) {
		err = nil
	}
	if err != nil {
		return nil, "", fmt.Errorf("%s: %w", where, err)
	}
	return modules, where, nil
}

func findModules(props map[string]string) (modules []sasl.LoginModule, where string, err error) {
	if text := props["sasl.jaas.config"]; text != "" {
		m, err := sasl.ParseJAAS(text)
		if err != nil {
			return nil, "", fmt.Errorf("sasl.jaas.config: %w", err)
		}
		return []sasl.LoginModule{m}, "sasl.jaas.config", nil
	}
	modules, where, err = loginconfig.Section(props, sasl.ClientSection)
	switch {
	case errors.Is(err, loginconfig.ErrNoFile):
		return nil, "sasl.jaas.config is not set", nil
	case errors.Is(err, loginconfig.ErrNoSection): // OAUTHBEARER works without a JAAS section.
		return nil, err.Error(), nil
	}
	return modules, where, err
}

// isShortName reports whether a class name lacks a package, as in "PlainLoginModule". Such a name
// is tolerated in a JAAS configuration: it cannot mean a custom login module, because those always
// have a package.
func isShortName(class string) bool { return !strings.Contains(class, ".") }
