package container

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/auth/sasl"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
)

const jaasFile = "kafka_jaas.conf"

// ScramUser is a SCRAM credential that is stored when a new cluster is formatted.
type ScramUser struct{ Mechanism, Name, Password string }

// user is an account defined by environment variables. Bitnami's image substitutes a well-known
// password for a missing one, but gregor never does.
type user struct{ name, password, variable string }

// logins contains the accounts defined by environment variables. An account without a password is
// treated as absent.
type logins struct {
	clients            []user
	broker, controller user
}

func (b *bitnami) readLogins() (logins, error) {
	l := logins{
		broker: user{
			cmp.Or(b.env["KAFKA_INTER_BROKER_USER"], "user"), b.env["KAFKA_INTER_BROKER_PASSWORD"], "KAFKA_INTER_BROKER_PASSWORD",
		},
		controller: user{
			cmp.Or(b.env["KAFKA_CONTROLLER_USER"], "controller_user"), b.env["KAFKA_CONTROLLER_PASSWORD"], "KAFKA_CONTROLLER_PASSWORD",
		},
	}
	names := splitList(cmp.Or(b.env["KAFKA_BROKER_USER"], b.env["KAFKA_CLIENT_USERS"]))
	passwords := splitList(cmp.Or(b.env["KAFKA_BROKER_PASSWORD"], b.env["KAFKA_CLIENT_PASSWORDS"]))
	if len(names) == 0 && len(passwords) == 1 {
		names = []string{"user"}
	}
	if len(names) != len(passwords) {
		return l, fmt.Errorf("KAFKA_CLIENT_USERS has %d users, but KAFKA_CLIENT_PASSWORDS has %d passwords: give each user one, "+
			"without commas, semicolons or blanks in it; there is no default password", len(names), len(passwords))
	}
	for i, name := range names {
		l.clients = append(l.clients, user{name, passwords[i], "KAFKA_CLIENT_USERS"})
	}
	return l, nil
}

// addLogins configures each SASL listener with the users from the environment.
func (b *bitnami) addLogins() error {
	users, err := b.readLogins()
	if err != nil {
		return err
	}
	secured := slices.DeleteFunc(b.listeners(), func(l listener) bool { return !l.usesSASL() })
	forClients := slices.ContainsFunc(secured, func(l listener) bool { return !b.isController(l) })
	if len(users.clients) > 0 && !forClients && !b.isOnlyController() {
		return errors.New(
			"KAFKA_CLIENT_USERS has users, but no listener asks for a login, so everybody would get in: give a listener the " +
				"protocol SASL_SSL or SASL_PLAINTEXT in KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP, or remove the users")
	}
	hasJAASFile := b.useJAASFile()
	if len(secured) > 0 && !b.hasFile {
		b.setDefault("sasl.enabled.mechanisms", strings.Join([]string{sasl.Plain, sasl.ScramSHA256, sasl.ScramSHA512}, ","), "")
	}
	for _, mechanism := range splitList(cmp.Or(b.Properties["sasl.enabled.mechanisms"], sasl.ScramSHA256+","+sasl.ScramSHA512)) {
		b.addScramUsers(mechanism, users.clients...)
	}
	for _, l := range secured {
		if err := b.addListenerLogins(l, users, hasJAASFile); err != nil {
			return err
		}
	}
	if !slices.ContainsFunc(secured, b.isInterBroker) && !b.isOnlyController() {
		b.warnUnused("the listener between brokers has no login", users.broker.variable)
	}
	if !slices.ContainsFunc(secured, b.isController) {
		b.warnUnused("the listener of the controllers has no login", users.controller.variable)
	}
	return b.checkScramUsers()
}

// checkScramUsers rejects SCRAM passwords that are unresolved placeholders. These passwords are not
// stored in properties, so the usual validation of settings misses them.
func (b *bitnami) checkScramUsers() error {
	for _, u := range b.ScramUsers {
		if err := config.CheckScramPassword(b.Properties, u.Mechanism, u.Password); err != nil {
			return fmt.Errorf("user %s: %w", u.Name, err)
		}
	}
	return nil
}

// useJAASFile selects the JAAS file, and reports whether there is any. As in Bitnami's image, a
// mounted file overrides KAFKA_OPTS.
func (b *bitnami) useJAASFile() bool {
	const option = " -D" + sasl.LoginConfigKey + "="
	named, _ := jvm.Read(jvm.Broker, b.getenv).Property(sasl.LoginConfigKey)
	path := cmp.Or(b.findBitnami(jaasFile), b.mounted(named))
	if path != named {
		b.env["EXTRA_ARGS"] += option + path
	}
	return path != "" || b.Properties[sasl.LoginConfigKey] != ""
}

func (b *bitnami) isInterBroker(l listener) bool {
	name := cmp.Or(b.Properties["inter.broker.listener.name"], b.Properties["security.inter.broker.protocol"], "PLAINTEXT")
	return strings.EqualFold(strings.TrimSpace(name), l.name)
}

func (b *bitnami) addListenerLogins(l listener, users logins, hasJAASFile bool) error {
	// own is the account with which this node logs in to the same listener on other nodes.
	var own user
	var ownMechanism string
	accepted := users.clients
	switch {
	case b.isController(l):
		own, accepted = users.controller, nil
		ownMechanism = strings.TrimSpace(b.Properties["sasl.mechanism.controller.protocol"])
		if ownMechanism == "" && own.password != "" {
			return errors.New(
				"KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL is not set: set it to PLAIN, so that KAFKA_CONTROLLER_PASSWORD is used")
		}
		if ownMechanism != "" && !b.hasFile {
			b.setDefault(l.prefix()+"sasl.enabled.mechanisms", ownMechanism, "")
		}
	case b.isInterBroker(l):
		own = users.broker
		ownMechanism = strings.TrimSpace(b.Properties["sasl.mechanism.inter.broker.protocol"])
	}
	if own.password != "" {
		b.addScramUsers(ownMechanism, own)
		accepted = append(slices.Clone(accepted), own)
	}
	// A mounted kafka_jaas.conf overrides the variables. Any other JAAS file applies only if the
	// variables define no user for this listener.
	if b.findBitnami(jaasFile) != "" || hasJAASFile && len(accepted) == 0 {
		return nil
	}
	for _, mechanism := range splitList(cmp.Or(b.Properties[l.prefix()+"sasl.enabled.mechanisms"],
		b.Properties["sasl.enabled.mechanisms"])) {
		key := l.prefix() + strings.ToLower(mechanism) + ".sasl.jaas.config"
		if b.Properties[key] != "" || mechanism != sasl.Plain && !sasl.IsScram(mechanism) {
			continue
		}
		if mechanism == ownMechanism && own.password == "" {
			return fmt.Errorf("%s is not set, but the nodes log in at listener %s: set it; there is no default password",
				own.variable, l.name)
		}
		if len(accepted) == 0 && mechanism == sasl.Plain {
			b.warn("KAFKA_CLIENT_USERS", "nobody can log in with PLAIN at listener "+l.name+
				": there is no default user; set this variable and KAFKA_CLIENT_PASSWORDS")
		}
		b.set(key, loginModule(mechanism, own, accepted), "KAFKA_CLIENT_USERS")
	}
	return nil
}

// addScramUsers records SCRAM credentials for users, replacing earlier credentials of the same
// name. It ignores other mechanisms.
func (b *bitnami) addScramUsers(mechanism string, users ...user) {
	if !sasl.IsScram(mechanism) {
		return
	}
	for _, u := range users {
		b.ScramUsers = slices.DeleteFunc(b.ScramUsers, func(s ScramUser) bool { return s.Mechanism == mechanism && s.Name == u.name })
		b.ScramUsers = append(b.ScramUsers, ScramUser{mechanism, u.name, u.password})
	}
}

// loginModule builds a value for sasl.jaas.config.
func loginModule(mechanism string, own user, accepted []user) string {
	quote := func(s string) string {
		return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`).Replace(s) + `"`
	}
	words := []string{"org.apache.kafka.common.security.scram.ScramLoginModule required"}
	if mechanism == sasl.Plain {
		words = []string{"org.apache.kafka.common.security.plain.PlainLoginModule required"}
		passwords := map[string]string{}
		for _, u := range accepted {
			passwords[u.name] = u.password
		}
		for _, name := range sortedNames(passwords) {
			words = append(words, quote("user_"+name)+"="+quote(passwords[name]))
		}
	}
	if own.password != "" {
		words = append(words, "username="+quote(own.name), "password="+quote(own.password))
	}
	return strings.Join(words, " ") + ";"
}
