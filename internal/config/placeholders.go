package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/base/properties"
)

// Suppose that a password is set to ${...}, and no config provider replaces this placeholder. Kafka
// then uses the literal text as the password. gregor instead treats an unreplaced placeholder in
// any security setting as a missing value. It refuses to start, or rejects the dynamic change.

// literalKeysKey is the setting that lists the settings whose values are literal, even if they look
// like placeholders.
const literalKeysKey = "config.literal.keys"

// keyOf returns the definition of a broker setting, whose name may have a listener prefix. It
// returns nil for an unknown setting.
func keyOf(name string) *Key {
	if k := Lookup(ScopeBroker, name); k != nil {
		return k
	}
	return listenerOverride(name)
}

// isSecurity reports whether a key affects which clients are admitted, or which peers this node
// trusts.
func (k *Key) isSecurity() bool {
	if k.Status != Used {
		return false
	}
	return k.Sensitive() || k.Name == superUsersKey || k.isOfListeners() || strings.HasPrefix(k.Name, "zookeeper.ssl.")
}

// isOfListeners reports whether k is a TLS or SASL setting.
func (k *Key) isOfListeners() bool {
	return strings.HasPrefix(k.Name, "ssl.") || strings.HasPrefix(k.Name, "sasl.")
}

// jaasValue matches the value of an option in a login configuration.
var jaasValue = regexp.MustCompile(`=\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s;]+))`)

// placeholderIn returns an error if name is a security setting and text, its value, contains a
// ${...} that no config provider has replaced. The providers are defined in the given static
// properties.
func placeholderIn(static map[string]string, name, text string) error {
	k := keyOf(name)
	if k == nil || !k.isSecurity() || !strings.ContainsAny(text, "${") || slices.Contains(splitList(static[literalKeysKey]), name) {
		return nil
	}
	shown, found := findPlaceholder(static, k, text)
	if !found {
		return nil
	}
	return fmt.Errorf("%s is not replaced: %s. If the text is meant literally, add the setting's name to %s",
		shown, whyUnreplaced(static, shown), literalKeysKey)
}

func findPlaceholder(static map[string]string, k *Key, text string) (shown string, found bool) {
	for _, m := range variable.FindAllStringSubmatch(text, -1) {
		if _, hasClass := static[providerClassKey(m[1])]; hasClass || slices.Contains(splitList(static[providersKey]), m[1]) {
			return m[0], true
		}
	}
	switch {
	case strings.HasSuffix(k.Name, ".rules"): // In mapping rules, ${name} refers to a capturing group.
		shown, found = properties.AnyPlaceholder(text)
		return shown, found && (shown == trim(text) || variable.MatchString(shown))
	case !k.Sensitive():
		return properties.AnyPlaceholder(text)
	case k.Name == "sasl.jaas.config":
		for _, m := range jaasValue.FindAllStringSubmatch(text, -1) {
			if shown, found := properties.Placeholder(m[1] + m[2] + m[3]); found {
				return shown, true
			}
		}
	}
	return properties.Placeholder(text)
}

func whyUnreplaced(static map[string]string, placeholder string) string {
	m := variable.FindStringSubmatch(placeholder)
	if m == nil {
		return "only providers fill in values, such as ${env:NAME} with config.providers=env and " +
			providerClassKey("env") + "=" + kafkaProvider + "EnvVarConfigProvider"
	}
	_, hasClass := static[providerClassKey(m[1])]
	switch {
	case !slices.Contains(splitList(static[providersKey]), m[1]):
		return fmt.Sprintf("%s in the properties file has no provider %s", providersKey, m[1])
	case !hasClass:
		return providerClassKey(m[1]) + " is not set"
	}
	return "the provider in config.providers has no such value, or may not read it"
}

// CheckPlaceholder returns an error if props[name] is a security setting with an unreplaced ${...}.
// props must also contain the definitions of the providers.
func CheckPlaceholder(props map[string]string, name string) error {
	if err := placeholderIn(props, name, props[name]); err != nil {
		return verbatimError(name, "%s: %v", name, err)
	}
	return nil
}

// CheckScramPassword returns an error if a password from the command line contains an unexpanded
// ${...}. props holds the tool's properties, in which config.literal.keys can allow that.
func CheckScramPassword(props map[string]string, mechanism, password string) error {
	shown, found := properties.Placeholder(password)
	if !found || slices.Contains(splitList(props[literalKeysKey]), mechanism) {
		return nil
	}
	return fmt.Errorf(
		"the password for %s has %s, which nothing has replaced; a shell does not do so between single quotes. If the text is meant literally, add %[1]s to %[3]s in the properties file",
		mechanism, shown, literalKeysKey)
}

// CheckTemplate validates a security setting that is meant for another node. That node's config
// providers are unknown, so any ${provider:...} reference is accepted. Other placeholders, such as
// ${NAME}, are refused.
func (v *Values) CheckTemplate(name, text string) error {
	withoutReferences := variable.ReplaceAllStringFunc(text, func(reference string) string {
		if strings.Contains(reference, ":-") { // ${NAME:-default} is shell syntax, and not a reference.
			return reference
		}
		return "value"
	})
	if err := placeholderIn(v.staticProps(), name, withoutReferences); err != nil {
		return verbatimError(name, "%s: %v", name, err)
	}
	return nil
}

// checkPlaceholders refuses static security settings that contain an unreplaced ${...}. It skips
// settings that this node does not use, because brokers and controllers often share a template but
// get different secrets.
func checkPlaceholders(v *Values) error {
	static := v.staticProps()
	for _, name := range sortedKeys(static) {
		err := CheckPlaceholder(static, name)
		if err != nil && v.uses(name) {
			return err
		}
	}
	return nil
}

// Blocked returns an error if a listener must refuse all connections, because one of its security
// settings contains a ${...} that cannot be resolved. The listener must not fall back to another
// value, such as the default, because that value may admit more clients.
func (v *Values) Blocked(l Listener) error {
	for _, u := range v.Unresolved() {
		if !u.InForce && v.usedAt(u.Key, l) {
			return fmt.Errorf("listener %s: %s has a ${...} that cannot be resolved", l.Name, u.Key)
		}
	}
	// Check the static settings again. A listener or mechanism that was added at run time may use a
	// setting that was skipped as unused at startup.
	static := v.staticProps()
	for _, name := range sortedKeys(static) {
		if text, _ := v.Text(name); text != static[name] {
			continue
		}
		if err := CheckPlaceholder(static, name); err != nil && v.usedAt(name, l) {
			return err
		}
	}
	return nil
}

func (v *Values) blockedListeners() []string {
	var names []string
	for _, l := range v.listenersInUse() {
		if v.Blocked(l) != nil || v.lacksPortsOrBans(v.overrides(), l) {
			names = append(names, l.Name)
		}
	}
	return names
}

// listenersInUse returns the listeners whose TLS and SASL settings this node uses, as a server or
// as a client.
func (v *Values) listenersInUse() []Listener {
	all := []Listener{v.ControllerListener()}
	if ls, err := v.Listeners(); err == nil {
		all = slices.Concat(all, ls.Broker, ls.Controller)
	}
	return append(all, v.httpsListeners()...)
}

// The HTTP ports take their TLS settings from these listener names, as in
// listener.name.web.ssl.keystore.location.
const (
	WebListener      = "WEB"
	RegistryListener = "REGISTRY"
)

func (v *Values) httpsListeners() (all []Listener) {
	isHTTPS := func(key string) bool {
		address, _ := v.Text(key)
		return strings.HasPrefix(strings.ToLower(trim(address)), "https:")
	}
	if isHTTPS("web.listener") || isHTTPS("web.console.listener") {
		all = append(all, Listener{Name: WebListener, Protocol: "SSL"})
	}
	if isHTTPS("schema.registry.listener") && v.Roles().Broker {
		all = append(all, Listener{Name: RegistryListener, Protocol: "SSL"})
	}
	return all
}

// uses reports whether a security setting has an effect on this node.
func (v *Values) uses(name string) bool {
	switch k := keyOf(name); {
	case k.isOfListeners():
		return slices.ContainsFunc(v.listenersInUse(), func(l Listener) bool { return v.usedAt(name, l) })
	case strings.HasPrefix(k.Name, "zookeeper."):
		return v.OnZooKeeper()
	case k.Name == superUsersKey:
		return v.HasAuthorizer()
	}
	return true
}

// usedAt reports whether a listener uses a setting of TLS or SASL.
func (v *Values) usedAt(name string, l Listener) bool {
	k := keyOf(name)
	if k == nil || !k.isOfListeners() || !l.has(k) {
		return false
	}
	prefix := l.prefix()
	switch name {
	case k.Name:
		_, overridden := v.Text(prefix + name)
		return !overridden && name != "sasl.jaas.config"
	case prefix + k.Name:
		return k.Name != "sasl.jaas.config"
	}
	return slices.ContainsFunc(v.mechanismsAt(l), func(m string) bool { return name == prefix+strings.ToLower(m)+"."+k.Name })
}

// mechanismsAt returns the SASL mechanisms that may be used on a listener, by its clients or by
// this node when it connects to other nodes.
func (v *Values) mechanismsAt(l Listener) []string {
	enabled, ok := v.Text(l.prefix() + "sasl.enabled.mechanisms")
	if !ok {
		enabled, _ = v.Text("sasl.enabled.mechanisms")
	}
	return append(splitList(enabled), v.String("sasl.mechanism.inter.broker.protocol"), v.String("sasl.mechanism.controller.protocol"))
}

// prefix returns the prefix of the settings that apply only to this listener.
func (l Listener) prefix() string { return ListenerPrefix(l.Name) }

// has reports whether the security setting k applies to the listener. An ssl.* setting applies if
// the listener uses TLS, and any other setting if it uses SASL.
func (l Listener) has(k *Key) bool {
	if strings.HasPrefix(k.Name, "ssl.") {
		return strings.HasSuffix(l.Protocol, "SSL")
	}
	return strings.HasPrefix(l.Protocol, "SASL_")
}
