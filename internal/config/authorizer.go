package config

import (
	"slices"
	"strings"
)

const (
	authorizerKey    = "authorizer.class.name"
	superUsersKey    = "super.users"
	allowEveryoneKey = "allow.everyone.if.no.acl.found"
	// standardAuthorizer keeps its access control entries in the metadata log.
	standardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	// zooKeeperAuthorizer is the class that Apache Kafka uses in ZooKeeper mode. It applies the
	// same rules as standardAuthorizer.
	zooKeeperAuthorizer = "kafka.security.authorizer.AclAuthorizer"
	// simpleAuthorizer is the predecessor of zooKeeperAuthorizer, with the same rules and znodes.
	simpleAuthorizer = "kafka.security.auth.SimpleAclAuthorizer"
)

// ZooKeeperAuthorizers lists the classes with which Apache Kafka keeps ACLs in ZooKeeper.
var ZooKeeperAuthorizers = []string{zooKeeperAuthorizer, simpleAuthorizer}

func isZooKeeperAuthorizer(class string) bool { return slices.Contains(ZooKeeperAuthorizers, class) }

// HasAuthorizer reports whether an authorizer is configured, so that ACLs are enforced.
func (v *Values) HasAuthorizer() bool { return v.String(authorizerKey) != "" }

// SuperUsers returns the principals that may do everything, such as "User:admin".
func (v *Values) SuperUsers() []string { return SplitPrincipals(v.String(superUsersKey)) }

// SplitPrincipals returns the principals in a value of super.users.
func SplitPrincipals(text string) (users []string) {
	// The separator is a semicolon, because the distinguished names of certificates contain commas.
	for user := range strings.SplitSeq(text, ";") {
		user = strings.TrimSpace(user)
		if user != "" {
			users = append(users, user)
		}
	}
	return users
}

func checkAuthorizer(v *Values) error {
	if !v.HasAuthorizer() {
		return checkMisspelledAuthorizer(v)
	}
	if class := v.String(authorizerKey); class != standardAuthorizer && !isZooKeeperAuthorizer(class) {
		return verbatimError(authorizerKey, "%s=%s is not supported: use %s, or remove the setting to let every client do everything",
			authorizerKey, class, standardAuthorizer)
	}
	for _, user := range v.SuperUsers() {
		if kind, _, ok := strings.Cut(user, ":"); !ok || kind == "" {
			return verbatimError(superUsersKey, "%s: %s has no type. Write User:%s, and a semicolon between users",
				superUsersKey, user, user)
		}
	}
	return nil
}

// checkMisspelledAuthorizer refuses super users beside an unknown setting that names an authorizer.
// Together they are a failed request for protection, and no leftover.
func checkMisspelledAuthorizer(v *Values) error {
	static := v.staticProps()
	for _, name := range sortedKeys(static) {
		class := trim(static[name])
		if keyOf(name) == nil && len(v.SuperUsers()) > 0 && (class == standardAuthorizer || isZooKeeperAuthorizer(class)) {
			return verbatimError(name, "%s is unknown, so every client would be a super user: write it as %s", name, authorizerKey)
		}
	}
	return nil
}
