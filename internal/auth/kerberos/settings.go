package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"gregor/internal/auth/sasl"
	"os"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/types"
)

// ConfigKey names krb5.conf: a system property of Java, and a setting of gregor.
const ConfigKey = "java.security.krb5.conf"

// Settings returns the text of one of Kafka's settings; "" if it is not set.
type Settings func(name string) string

// identity is who this process is for Kerberos.
type identity struct {
	options map[string]string // of the login module
	config  *config.Config
	name    types.PrincipalName
	realm   string
}

func readIdentity(s Settings, modules []sasl.LoginModule) (identity, error) {
	at := slices.IndexFunc(modules, func(m sasl.LoginModule) bool { return strings.HasSuffix(m.Class, ".Krb5LoginModule") })
	if at < 0 {
		return identity{}, errors.New("the login configuration has no com.sun.security.auth.module.Krb5LoginModule")
	}
	id := identity{options: modules[at].Options}
	path := cmp.Or(s(ConfigKey), os.Getenv("KRB5_CONFIG"), "/etc/krb5.conf")
	err := guarded(func() (err error) {
		id.config, err = config.Load(path)
		return err
	})
	if id.config == nil { // else the error is about a line that has no meaning here
		return id, fmt.Errorf("%s cannot be read (%s names another file): %w", path, ConfigKey, err)
	}
	id.name, id.realm = types.ParseSPNString(id.options["principal"])
	id.realm = cmp.Or(id.realm, id.config.LibDefaults.DefaultRealm)
	return id, nil
}

func (id identity) String() string { return id.name.PrincipalNameString() + "@" + id.realm }

func (id identity) has(option string) bool { return strings.EqualFold(id.options[option], "true") }

// keys reads the keytab. It is read for each use, so that keys can be changed without a restart.
func (id identity) keys() (*keytab.Keytab, error) {
	if !id.has("useKeyTab") || id.options["principal"] == "" {
		return nil, errors.New(`Krb5LoginModule needs the options useKeyTab=true, keyTab="FILE" and principal="NAME"`)
	}
	path := filePath(cmp.Or(id.options["keyTab"], id.config.LibDefaults.DefaultKeytabName))
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("the keytab cannot be read: %w", err)
	}
	keys := keytab.New()
	if guarded(func() error { return keys.Unmarshal(data) }) != nil { // the error would show the keys
		return nil, fmt.Errorf("%s is not a keytab, or is damaged", path)
	}
	for _, e := range keys.Entries {
		if e.Principal.Realm == id.realm && slices.Equal(e.Principal.Components, id.name.NameString) {
			return keys, nil
		}
	}
	return nil, fmt.Errorf("%s has no key of %s; klist -k shows its principals", path, id)
}

func filePath(name string) string {
	return strings.TrimPrefix(strings.TrimPrefix(name, "FILE:"), "file:")
}

// guarded calls f, which decodes foreign bytes with gokrb5. That library panics on some that are too short.
func guarded(f func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errMalformed
		}
	}()
	return f()
}
