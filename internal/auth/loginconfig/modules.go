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

// ErrUnknownModule is wrapped for a login module that would have to be loaded.
var ErrUnknownModule = errors.New("this program cannot load Java classes")

// known are the modules of Kafka, ZooKeeper and Kerberos. Their flags (required, requisite, sufficient, optional) decide nothing: none
// of them checks a client. They only hold the users of a server, and the credentials that this process logs in with.
var known = []string{
	sasl.PlainModule, sasl.ScramModule, sasl.OAuthModule, sasl.DigestModule,
	"com.sun.security.auth.module.Krb5LoginModule", "com.ibm.security.auth.module.Krb5LoginModule",
}

// foreignOptions begin the options, in lower case, that only the handlers of other products read. Kafka's own modules ignore them, so
// that a listener would check less than its operator believes.
var foreignOptions = []string{
	"oauth.",                                                                     // Strimzi
	"publickeypath", "metadataserverurls", "credentials_provider", "config_path", // Confluent
	"ldap", "user_dn_template", "pam_", "userprovider", "authidentity", // Cloudera, and the LDAP module of Java
	"awsprofilename", "awsrolearn", // Amazon MSK
}

// Check refuses the modules of a broker or a client of Kafka that are forbidden, or that ask for something that this program does
// not do. An error that wraps [ErrUnknownModule] says that nothing else is wrong.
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
				return fmt.Errorf("the option %s of %q is for a Java class of another product, which this program cannot load; remove it, and use one of the login modules of Apache Kafka", name, m.Class)
			}
		}
	}
	for _, m := range modules {
		if !slices.Contains(known, strings.TrimSpace(m.Class)) {
			return fmt.Errorf("the login module %q is not supported: %w; use Kafka's PlainLoginModule, ScramLoginModule or OAuthBearerLoginModule, or Krb5LoginModule, with its full name", m.Class, ErrUnknownModule)
		}
	}
	return nil
}

// checkAllowed applies Kafka's lists. If that of the allowed modules is set, the other one does not count.
func checkAllowed(props map[string]string, m sasl.LoginModule) error {
	lists := func(text string) bool {
		return slices.ContainsFunc(strings.Split(text, ","), func(class string) bool { return strings.TrimSpace(class) == strings.TrimSpace(m.Class) })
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
