package container

import (
	"fmt"

	"gregor/internal/cli/container/images"
	"gregor/internal/zookeeper"
)

// zooKeeperVariable is an environment variable that configures the ZooKeeper container image of
// Confluent, Bitnami or Apache.
type zooKeeperVariable struct {
	name    string // if it ends in *, it matches all variables with this prefix
	asksFor protection
	instead string
}

type protection int8

const (
	encryption protection = iota
	login
	requiredLogin
)

const loginSettings = "java.security.auth.login.config and authProvider.sasl"

var zooKeeperVariables = []zooKeeperVariable{
	{"ZOOKEEPER_SECURE_CLIENT_PORT", encryption, "secureClientPort and ssl.keyStore.location"},
	{"ZOO_TLS_CLIENT_ENABLE", encryption, "secureClientPort and ssl.keyStore.location"},
	{"ZOOKEEPER_REQUIRE_CLIENT_AUTH_SCHEME", requiredLogin, "enforce.auth.enabled and enforce.auth.schemes"},
	{"ZOOKEEPER_ENFORCE_AUTH_ENABLED", requiredLogin, "enforce.auth.enabled and enforce.auth.schemes"},
	{"ZOOKEEPER_SESSION_REQUIRE_CLIENT_SASL_AUTH", requiredLogin, "sessionRequireClientSASLAuth"},
	{"ZOOKEEPER_AUTH_PROVIDER_*", login, loginSettings},
	{"ZOO_ENABLE_AUTH", login, loginSettings},
	{"ZOO_SERVER_USERS", login, loginSettings},
	{"ZOO_SERVER_USERS_FILE", login, loginSettings},
}

// setIn returns the name under which the variable is set in env, or "". A security variable with
// the value no, false or 0 counts as unset.
func (v zooKeeperVariable) setIn(env map[string]string) string {
	for _, name := range sortedNames(env) {
		if env[name] != "" && !isNo(env[name]) && (images.Patterns{v.name}).Match(name) {
			return name
		}
	}
	return ""
}

// ZooKeeperProtection lists the security features that a ZooKeeper server's settings enable.
type ZooKeeperProtection struct{ TLS, Logins, RequiresLogin bool }

// ProtectionOf returns the security features of a configuration.
func ProtectionOf(c *zookeeper.Config) ZooKeeperProtection {
	return ZooKeeperProtection{
		TLS: c.Secure.Listen || c.Secure.Unified, Logins: c.Secure.LoginConfig != "", RequiresLogin: len(c.Secure.RequiredSchemes) > 0,
	}
}

// CheckZooKeeper is for zookeeper-server-start, which reads only its file. It is an error if a
// variable of ZooKeeper's images asks for a security feature that the file does not enable.
func CheckZooKeeper(environ []string, has ZooKeeperProtection) error {
	env := Open(environ, "/").env
	given := map[protection]bool{encryption: has.TLS, login: has.Logins, requiredLogin: has.RequiresLogin}
	for _, v := range zooKeeperVariables {
		if name := v.setIn(env); name != "" && !given[v.asksFor] {
			return fmt.Errorf(
				"%s asks for protection, but this command reads only its file: set %s in the properties, or remove the variable",
				name, v.instead)
		}
	}
	return nil
}
