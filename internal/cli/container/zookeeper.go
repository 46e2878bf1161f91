package container

import (
	"fmt"
	"strings"
)

// zooKeeperVariable is an environment variable that configures the ZooKeeper container image of
// Confluent, Bitnami or Apache.
type zooKeeperVariable struct {
	name    string // if it ends in _, it matches all variables with this prefix
	asksFor protection
	instead string
}

type protection int8

const (
	noProtection protection = iota
	encryption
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
	{"ZOOKEEPER_AUTH_PROVIDER_", login, loginSettings},
	{"ZOO_ENABLE_AUTH", login, loginSettings},
	{"ZOO_SERVER_USERS", login, loginSettings},
	{"ZOO_SERVER_USERS_FILE", login, loginSettings},
	{"ZOOKEEPER_CLIENT_PORT", noProtection, "clientPort"},
	{"ZOO_PORT_NUMBER", noProtection, "clientPort"},
	{"ALLOW_ANONYMOUS_LOGIN", noProtection, "clientPort"},
	{"ZOO_SERVER_ID", noProtection, "clientPort"},
	{"ZOO_MY_ID", noProtection, "clientPort"},
}

// setIn returns the name under which the variable is set in env, or "". A security variable with
// the value no, false or 0 counts as unset.
func (v zooKeeperVariable) setIn(env map[string]string) string {
	for _, name := range sortedNames(env) {
		value := strings.ToLower(strings.TrimSpace(env[name]))
		isOff := value == "" || v.asksFor != noProtection && (value == "no" || value == "false" || value == "0")
		if !isOff && (name == v.name || strings.HasSuffix(v.name, "_") && strings.HasPrefix(name, v.name)) {
			return name
		}
	}
	return ""
}

// refuseZooKeeperImage returns an error if the container is configured as a ZooKeeper server.
// Without this check, a user who wanted ZooKeeper would get an unsecured broker.
func refuseZooKeeperImage(env map[string]string) error {
	for _, v := range zooKeeperVariables {
		if name := v.setIn(env); name != "" {
			return fmt.Errorf(
				"%s is a variable of a ZooKeeper image, but this command starts a broker: mount a zookeeper.properties with %s, "+
					"and run gregor zookeeper-server-start FILE", name, v.instead)
		}
	}
	return nil
}

// ZooKeeperProtection lists the security features that a ZooKeeper server's settings enable.
type ZooKeeperProtection struct{ TLS, Logins, RequiresLogin bool }

// CheckZooKeeper checks the environment variables that configure other ZooKeeper container images.
// gregor ignores these variables. So it is an error if one of them asks for a security feature that
// the server's properties do not enable.
func CheckZooKeeper(environ []string, has ZooKeeperProtection) error {
	env := byName(environ)
	given := map[protection]bool{noProtection: true, encryption: has.TLS, login: has.Logins, requiredLogin: has.RequiresLogin}
	for _, v := range zooKeeperVariables {
		if name := v.setIn(env); name != "" && !given[v.asksFor] {
			return fmt.Errorf(
				"%s asks for protection, but the variables of ZooKeeper's images are not read: set %s in the properties, or remove the variable",
				name, v.instead)
		}
	}
	return nil
}
