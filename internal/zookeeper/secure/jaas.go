package secure

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/auth/loginconfig"
	"gregor/internal/auth/sasl"
)

// Sections of a login configuration file.
const (
	ServerSection = "Server"
	ClientSection = "Client"
)

// inlineKey is the setting that contains a client's JAAS configuration inline, in place of a file.
const inlineKey = "zookeeper.sasl.jaas.config"

// section returns the login modules in the named section of the JAAS file. The JVM properties in
// props specify the file.
func section(props map[string]string, name string) (modules []sasl.LoginModule, where string, err error) {
	if modules, where, err = loginconfig.Section(props, name); err != nil {
		return nil, "", err
	}
	for _, m := range modules {
		if err := checkModule(m); err != nil {
			return nil, "", fmt.Errorf("%s: %w", where, err)
		}
	}
	return modules, where, nil
}

// checkModule returns an error unless m is ZooKeeper's DigestLoginModule or Kafka's
// PlainLoginModule or ScramLoginModule. ZooKeeper reads only the users and passwords in their
// options, and many guides use them.
func checkModule(m sasl.LoginModule) error {
	if strings.HasSuffix(m.Class, ".Krb5LoginModule") {
		return fmt.Errorf("a login at ZooKeeper with Kerberos is not supported; use %s", sasl.DigestModule)
	}
	if m.Class != sasl.DigestModule && m.Class != sasl.PlainModule && m.Class != sasl.ScramModule {
		return fmt.Errorf("the login module must be %s", sasl.DigestModule)
	}
	return nil
}

// IsAbsent reports whether err only means that there is no JAAS file, or that the file lacks the
// requested section.
func IsAbsent(err error) bool {
	return errors.Is(err, loginconfig.ErrNoFile) || errors.Is(err, loginconfig.ErrNoSection)
}

// Users reads the passwords of a server's users from a section of the login configuration: the
// options user_NAME="password".
func Users(props map[string]string, name string) (map[string]string, error) {
	modules, _, err := section(props, name)
	if err != nil {
		return nil, err
	}
	users := map[string]string{}
	for _, m := range modules {
		for option, password := range m.Options {
			if user, ok := strings.CutPrefix(option, "user_"); ok && user != "" {
				users[user] = password
			}
		}
	}
	return users, nil
}

// credentials returns the user and password with which the client logs in, or nil if none are
// configured.
func (p clientProperties) credentials() (*sasl.Credentials, error) {
	if text := p.text(inlineKey); text != "" {
		return inlineCredentials(text)
	}
	named := p.text("zookeeper.sasl.clientconfig")
	modules, where, err := section(p, cmp.Or(named, ClientSection))
	switch {
	case errors.Is(err, loginconfig.ErrNoFile) && (named == "" || named == ClientSection),
		errors.Is(err, loginconfig.ErrNoSection) && named == "":
		return nil, nil
	case IsAbsent(err):
		return nil, fmt.Errorf("zookeeper.sasl.clientconfig=%s: %w", named, err)
	case err != nil:
		return nil, err
	}
	return credentialsOf(modules[0], where)
}

func inlineCredentials(text string) (*sasl.Credentials, error) {
	m, err := sasl.ParseJAAS(text)
	if err == nil {
		err = checkModule(m)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", inlineKey, err)
	}
	return credentialsOf(m, inlineKey)
}

func credentialsOf(m sasl.LoginModule, where string) (*sasl.Credentials, error) {
	c := sasl.Credentials{User: m.Options["username"], Password: m.Options["password"]}
	if c.User == "" || c.Password == "" {
		return nil, fmt.Errorf(`%s: the login module has no username and password, such as username="kafka" password="..."`, where)
	}
	return &c, nil
}
