package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"gregor/internal/auth/sasl"

	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/types"
)

// Settings looks up a Kafka setting or a Java property. It returns "" if the name is not set.
type Settings func(name string) string

// anyPrincipal is the wildcard value of the JAAS option "principal". With it, a server accepts
// tickets for any principal in the keytab that has the server's service name.
const anyPrincipal = "*"

// identity is the Kerberos principal and configuration of this process.
type identity struct {
	options   map[string]string // options of the Krb5LoginModule
	config    *configuration
	service   string // the service name, such as "kafka"
	principal string // the principal as configured; name and realm are parsed from it
	name      types.PrincipalName
	realm     string

	// keytabRead receives the result of each keytab read during a login. It may be nil.
	keytabRead func(error)
	lastKeys   *atomic.Pointer[keytab.Keytab] // shared by the copies of this identity
}

func readIdentity(s Settings, modules []sasl.LoginModule) (id identity, err error) {
	at := slices.IndexFunc(modules, func(m sasl.LoginModule) bool { return strings.HasSuffix(m.Class, ".Krb5LoginModule") })
	if at < 0 {
		return id, errors.New("the login configuration has no com.sun.security.auth.module.Krb5LoginModule")
	}
	id.options = modules[at].Options
	id.lastKeys = new(atomic.Pointer[keytab.Keytab])
	if id.config, err = readConfiguration(s); err != nil {
		return id, err
	}
	id.service = cmp.Or(id.options["serviceName"], s("sasl.kerberos.service.name"))
	id.principal = cmp.Or(s("sun.security.krb5.principal"), id.options["principal"])
	id.name, id.realm = types.ParseSPNString(id.principal)
	id.realm = cmp.Or(id.realm, id.config.LibDefaults.DefaultRealm)
	if id.realm == "" && id.principal != "" && id.principal != anyPrincipal {
		return id, fmt.Errorf("the principal %s has no realm, and krb5.conf (%s) has no default_realm; write NAME@REALM",
			id.principal, ConfigKey)
	}
	return id, nil
}

func (id identity) String() string {
	if id.principal == anyPrincipal {
		return "the service " + cmp.Or(id.service, anyPrincipal)
	}
	return id.name.PrincipalNameString() + "@" + id.realm
}

func (id identity) has(option string) bool { return strings.EqualFold(id.options[option], "true") }

// catchPanic calls f, and turns a panic into errMalformed. gokrb5 panics on some truncated input,
// so untrusted bytes must be decoded inside catchPanic.
func catchPanic(f func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errMalformed
		}
	}()
	return f()
}
