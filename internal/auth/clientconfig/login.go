package clientconfig

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/auth/kerberos"
	"gregor/internal/auth/loginconfig"
	"gregor/internal/auth/oauth"
	"gregor/internal/auth/sasl"
	"gregor/internal/auth/tls"
)

// Mechanism returns sasl.mechanism, or its default.
func Mechanism(props map[string]string) string { return cmp.Or(props["sasl.mechanism"], sasl.GSSAPI) }

// TokenSource returns the source of the tokens for OAUTHBEARER.
func TokenSource(props map[string]string) (*oauth.Source, error) {
	modules, where, err := Modules(props)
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

// Initiator returns the source of the tickets for GSSAPI.
func Initiator(props map[string]string) (*kerberos.Initiator, error) {
	modules, _, err := Modules(props)
	if err != nil {
		return nil, err
	}
	tickets, err := kerberos.NewInitiator(func(name string) string { return props[name] }, modules)
	if err != nil {
		return nil, fmt.Errorf("sasl.mechanism is GSSAPI (its default), but %w", err)
	}
	return tickets, nil
}

// Credentials returns the credentials from the first JAAS login module that contains any.
func Credentials(props map[string]string) (sasl.Credentials, error) {
	modules, where, err := Modules(props)
	if err != nil {
		return sasl.Credentials{}, err
	}
	c, err := sasl.CredentialsOf(modules...)
	if err != nil {
		return c, fmt.Errorf("%s: %w", where, err)
	}
	return c, nil
}

// Modules returns the login modules from sasl.jaas.config, or else from a JAAS file. The second
// result describes their source, for error messages.
func Modules(props map[string]string) (modules []sasl.LoginModule, where string, err error) {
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
