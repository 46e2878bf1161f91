package sasl

import (
	"errors"
	"strings"
)

// LoginConfigKey is the Java system property, and gregor setting, that contains the path of the
// JAAS file.
const LoginConfigKey = "java.security.auth.login.config"

// The sections of a login configuration file.
const (
	ServerSection = "KafkaServer" // may have a listener prefix, as in external.KafkaServer
	ClientSection = "KafkaClient"
)

// ErrNoCredentials is returned if no login module contains a user name and a password.
var ErrNoCredentials = errors.New(`the login configuration has no username and password, such as ` +
	ScramModule + ` required username="alice" password="...";`)

// CredentialsOf returns the client credentials from the first module that has both a username and a
// password option.
func CredentialsOf(modules ...LoginModule) (c Credentials, err error) {
	for _, m := range modules {
		user, hasUser := m.Options["username"]
		password, hasPassword := m.Options["password"]
		if hasUser && hasPassword {
			return Credentials{User: user, Password: password, Token: strings.EqualFold(m.Options["tokenauth"], "true")}, nil
		}
	}
	return c, ErrNoCredentials
}

// PlainPasswords returns the users that may log in with PLAIN: the options user_NAME="password" of
// PlainLoginModule.
func PlainPasswords(modules ...LoginModule) map[string]string {
	users := map[string]string{}
	for _, m := range modules {
		for name, password := range m.Options {
			user, ok := strings.CutPrefix(name, "user_")
			if _, known := users[user]; ok && !known && m.Class == PlainModule {
				users[user] = password
			}
		}
	}
	return users
}
