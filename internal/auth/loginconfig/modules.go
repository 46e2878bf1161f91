package loginconfig

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/auth/sasl"
	"gregor/internal/config"
)

const (
	allowedKey    = "org.apache.kafka.allowed.login.modules"
	disallowedKey = "org.apache.kafka.disallowed.login.modules"
)

// ErrUnknownModule is wrapped in the error for a login module that gregor does not implement.
var ErrUnknownModule = errors.New("this program cannot load Java classes")

// known lists the supported login modules. Their control flags (required, requisite, sufficient,
// optional) have no effect, because these modules do not authenticate clients themselves. They only
// hold a server's users and this process's credentials.
var known = []string{
	sasl.PlainModule, sasl.ScramModule, sasl.OAuthModule, sasl.DigestModule,
	"com.sun.security.auth.module.Krb5LoginModule", "com.ibm.security.auth.module.Krb5LoginModule",
}

// foreignOptions lists lower-case prefixes of options that only third-party handlers read. They are
// refused, because ignoring them would make a listener check less than its operator believes.
var foreignOptions = []string{
	"oauth.",                                                                     // Strimzi
	"publickeypath", "metadataserverurls", "credentials_provider", "config_path", // Confluent
	"ldap", "user_dn_template", "pam_", "userprovider", "authidentity", // Cloudera, and the LDAP module of Java
	"awsprofilename", "awsrolearn", // Amazon MSK
}

// Check validates the login modules of a Kafka broker or client. It refuses disallowed modules and
// unsupported options. If the error wraps [ErrUnknownModule], all other checks have passed.
func Check(props map[string]string, modules []sasl.LoginModule) error {
	for _, m := range modules {
		if err := checkAllowed(props, m); err != nil {
			return err
		}
		for _, name := range optionNames(m) {
			if strings.HasPrefix(name, "sasl.oauthbearer.") || m.Class == sasl.OAuthModule && config.IsJava(name) {
				return fmt.Errorf("%s is a setting, and has no effect as an option of a login module; move it into the properties", name)
			}
			if slices.ContainsFunc(foreignOptions, func(prefix string) bool { return strings.HasPrefix(strings.ToLower(name), prefix) }) {
				return fmt.Errorf(
					"the option %s of %q is for a Java class of another product, which this program cannot load; remove it, and use one of the login modules of Apache Kafka",
					name, m.Class)
			}
		}
	}
	for _, m := range modules {
		if !slices.Contains(known, strings.TrimSpace(m.Class)) {
			return fmt.Errorf(
				"the login module %q is not supported: %w; use Kafka's PlainLoginModule, ScramLoginModule or OAuthBearerLoginModule, or Krb5LoginModule, with its full name",
				m.Class, ErrUnknownModule)
		}
	}
	return nil
}

// checkAllowed applies Kafka's lists of allowed and disallowed login modules. If the allowed list
// is set, the disallowed list is ignored.
func checkAllowed(props map[string]string, m sasl.LoginModule) error {
	lists := func(text string) bool {
		return slices.ContainsFunc(strings.Split(text, ","), func(class string) bool {
			return strings.TrimSpace(class) == strings.TrimSpace(m.Class)
		})
	}
	if allowed, ok := props[allowedKey]; ok {
		if !lists(allowed) {
			return fmt.Errorf("the login module %q is not allowed; add it to %s", m.Class, allowedKey)
		}
		return nil
	}
	disallowed, ok := props[disallowedKey]
	if !ok {
		disallowed = "com.sun.security.auth.module.JndiLoginModule,com.sun.security.auth.module.LdapLoginModule"
	}
	if lists(disallowed) {
		return fmt.Errorf("the login module %q is not allowed: it is in %s", m.Class, disallowedKey)
	}
	return nil
}
