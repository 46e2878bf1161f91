package config

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/config/jvm"
)

// Uses is the set of security-related features that a process uses. Java properties that concern
// other features cannot affect the process, and are not checked.
type Uses uint16

const (
	UsesTLS       Uses = 1 << iota
	UsesSASL           // Any JAAS login counts, including a login to ZooKeeper.
	UsesKerberos       // The SASL mechanism GSSAPI is in use.
	UsesOAuth          // The SASL mechanism OAUTHBEARER is in use.
	UsesZooKeeper      // The process is a ZooKeeper client.
	UsesServer         // The process is a broker, a controller or a ZooKeeper server.
	usesPlain
	usesScram256
	usesScram512
	usesDigest

	usesSecurity = UsesTLS | UsesSASL
)

// mechanismUses maps each SASL mechanism to its flag. Only ZooKeeper uses DIGEST-MD5.
var mechanismUses = map[string]Uses{
	"GSSAPI": UsesKerberos, "OAUTHBEARER": UsesOAuth, "PLAIN": usesPlain,
	"SCRAM-SHA-256": usesScram256, "SCRAM-SHA-512": usesScram512, "DIGEST-MD5": usesDigest,
}

// subjects maps the values of the column "subject" in facts/java.tsv to flags. TLS properties also
// affect OAuth, because the identity provider is contacted over HTTPS.
var subjects = map[string]Uses{
	"tls": UsesTLS | UsesOAuth, "sasl": UsesSASL, "kerberos": UsesKerberos,
	"oauth": UsesOAuth, "zookeeper": UsesZooKeeper, "server": UsesServer,
}

// IgnoreJavaKey is the setting that lists JVM options which gregor treats as if they were not
// given.
const IgnoreJavaKey = "gregor.java.ignore"

// ignoredOptions returns a function that reports whether an option is listed in IgnoreJavaKey.
func ignoredOptions(props map[string]string, options jvm.Options) func(name string) bool {
	asOption, _ := options.Property(IgnoreJavaKey)
	names := splitList(props[IgnoreJavaKey] + "," + asOption)
	return func(name string) bool { return name != "" && slices.Contains(names, name) }
}

// CheckJava validates the Java properties in props, after [AddJava]. It returns an [*Error] if a
// property requests protection that gregor does not provide. The error and the warnings never quote
// a value, because any value may be a password.
func CheckJava(props map[string]string, uses Uses) ([]Warning, error) {
	options := javaOptions(props)
	c := javaCheck{props: props, uses: uses}
	for _, o := range options {
		if err := c.option(o); err != nil {
			return nil, err
		}
	}
	ignored := ignoredOptions(props, options)
	for _, name := range sortedKeys(props) {
		if base := javaForListener(name); base != "" && LookupJava(base).Subject&uses != 0 {
			return nil, verbatimError(name, "%s: a property of Java counts for the whole process, not for one listener; write %s",
				name, base)
		}
		isOption := slices.ContainsFunc(options, func(o jvm.Option) bool { return o.Name == name && settingValue(o) == props[name] })
		if k := LookupJava(name); k != nil && IsJava(name) && !isOption && !ignored(name) {
			if err := c.property(k, jvm.Option{Name: name, Value: props[name]}); err != nil {
				return nil, err
			}
		}
	}
	return c.warnings, checkMechanisms(props, uses)
}

// checkMechanisms refuses a SASL mechanism that is in use, but is listed in
// jdk.sasl.disabledMechanisms. Java would offer the mechanism, and then fail each login.
func checkMechanisms(props map[string]string, uses Uses) error {
	const key = "jdk.sasl.disabledMechanisms"
	if uses&^(UsesTLS|UsesServer) == UsesSASL {
		// Only a ZooKeeper server uses SASL without any of Kafka's mechanisms. It uses DIGEST-MD5.
		uses |= usesDigest
	}
	for _, mechanism := range splitList(strings.ToUpper(props[key])) {
		if mechanismUses[mechanism]&uses != 0 {
			return verbatimError(key, "%s forbids %s, but the settings use it: choose another mechanism, or remove it from that list",
				key, mechanism)
		}
	}
	return nil
}

type javaCheck struct {
	props    map[string]string
	uses     Uses
	warnings []Warning
}

// withoutEffect is the warning for an ignored JVM option. The text does not name the option, so
// that the log can combine all such warnings in one line.
const withoutEffect = "these options of Java have no effect, and can be removed"

func (c *javaCheck) option(o jvm.Option) error {
	k := LookupJava(o.Name)
	switch {
	case o.Kind == jvm.Unreadable:
		return c.unreadable(o)
	case o.Kind == jvm.Agent:
		return c.agent(o)
	case o.Kind == jvm.Stray:
		return c.stray(o)
	case k != nil && k.ignores(o):
		c.warnings = append(c.warnings, Warning{o.Name, withoutEffect})
		return nil
	case k != nil:
		if err := c.conflict(k, o); err != nil {
			return err
		}
		return c.property(k, o)
	case o.Kind == jvm.Security && c.uses&usesSecurity != 0:
		return refuseJava(o, "is not a security property that this program knows")
	}
	return c.misplaced(o)
}

func (c *javaCheck) property(k *JavaKey, o jvm.Option) error {
	switch {
	case k.Status == Used || k.Subject&c.uses == 0 || k.harmless(o.Value):
	// An unsupported property is refused, unless its name ends in .debug. Tutorials recommend many
	// debug switches, so those get only a warning.
	case k.Status == Refused && !strings.HasSuffix(o.Name, ".debug"):
		return refuseJava(o, "is not supported: "+k.Why)
	default:
		c.warnings = append(c.warnings, Warning{o.Name, withoutEffect})
	}
	return nil
}

// harmless reports whether value is in k.Harmless, ignoring case and blanks. In the table, ""
// denotes the empty value, and a final * matches any suffix.
func (k *JavaKey) harmless(value string) bool {
	simple := func(s string) string { return strings.ToLower(strings.Join(strings.Fields(s), "")) }
	value = simple(value)
	return slices.ContainsFunc(k.Harmless, func(harmless string) bool {
		harmless = strings.Trim(simple(harmless), `"`)
		prefix, open := strings.CutSuffix(harmless, "*")
		return value == harmless || open && strings.HasPrefix(value, prefix)
	})
}

// conflict returns an error if a Java property is set to different values in two places. Picking
// one of them could weaken security.
func (c *javaCheck) conflict(k *JavaKey, o jvm.Option) error {
	inForce, set := c.props[o.Name]
	if !set || !IsJava(o.Name) || k.Status != Used || k.Subject&c.uses == 0 ||
		o.Name == IgnoreJavaKey || trim(inForce) == trim(settingValue(o)) {
		return nil
	}
	other := "the properties"
	if system, ok := c.props[optionPrefix+string(jvm.System)+" "+o.Name]; ok && o.Kind == jvm.Security {
		if k.Kind == "both" {
			return nil // in Java too the system property overrides the security property
		}
		other, _, _ = strings.Cut(system, "\n")
	}
	if Lookup(ScopeBroker, o.Name) != nil && o.Name != allowedURLsKey {
		// This property selects the login configuration. Conflicting values cause only a warning,
		// because operators often run a tool in a shell that still has the broker's environment
		// variables.
		c.warnings = append(c.warnings, Warning{o.Name, "the value in " + other + " counts, not the different one in " + o.Source})
		return nil
	}
	return verbatimError(o.Name, "%s has one value in %s and another in %s; remove one of them", o.Name, o.Source, other)
}

// unreadable handles a file or environment variable of JVM options that could not be read. It
// returns an error if the options could affect this process, and otherwise warns.
func (c *javaCheck) unreadable(o jvm.Option) error {
	matters := usesSecurity
	if o.Name != jvm.SecurityFile {
		matters |= UsesServer | UsesZooKeeper
	}
	if c.uses&matters == 0 {
		c.warnings = append(c.warnings, Warning{o.Name, withoutEffect})
		return nil
	}
	if o.Name == o.Source {
		return verbatimError(o.Name, "%s cannot be read: %s; correct the variable", o.Name, o.Value)
	}
	return refuseJava(o, "cannot be read: "+o.Value)
}

// agent refuses a Java agent whose file name suggests a security product, and warns about any other
// agent. Nearly all agents only collect metrics, and their names are too varied for an allow list.
func (c *javaCheck) agent(o jvm.Option) error {
	if c.uses&UsesServer == 0 {
		return nil
	}
	if regexp.MustCompile(`(?i)secur|protect|rasp|contrast|waratek|imperva|fips|crypt|auth|ranger|tls|ssl|spiffe|firewall`).
		MatchString(o.Name) {
		return refuseJava(o, "is an agent that seems to protect the server, and this program cannot load agents")
	}
	c.warnings = append(c.warnings, Warning{o.Name, withoutEffect})
	return nil
}

// stray returns an error if a known Java property is given without a proper -D in front. For
// example, a word processor may have turned the hyphen into a dash.
func (c *javaCheck) stray(o jvm.Option) error {
	name := strings.TrimLeftFunc(o.Name, func(r rune) bool { return r < 'a' || r > 'z' })
	for _, name := range []string{name, strings.TrimPrefix(name, "d")} {
		if k := LookupJava(name); k != nil && k.Status != Irrelevant && k.Subject&c.uses != 0 {
			return verbatimError(name, "%s: %s is not written as an option of Java; write -D%[2]s=VALUE", o.Source, name)
		}
	}
	return nil
}

// misplaced checks a Java system property that gregor does not know. It refuses a misspelling of a
// known property, and warns about a Kafka security setting given with -D. Other names are accepted:
// they are usually meant for other programs, or for ${name} references in a JAAS file.
func (c *javaCheck) misplaced(o jvm.Option) error {
	if o.Kind != jvm.System {
		return nil
	}
	for _, k := range JavaKeys() {
		// Do not look for misspellings of proxy properties. Other programs use names that differ
		// from Java's in just one letter, such as https.nonProxyHosts.
		if k.Status == Irrelevant || k.Subject&c.uses == 0 || strings.Contains(strings.ToLower(k.Name), "proxy") {
			continue
		}
		if isMisspelled(o.Name, k.Name) {
			return refuseJava(o, "is not known (is "+k.Name+" meant?)")
		}
	}
	if k := Lookup(ScopeBroker, o.Name); k != nil && c.uses&UsesServer != 0 && IsAboutSecurity(o.Name) && c.props[o.Name] != o.Value {
		c.warnings = append(c.warnings, Warning{
			o.Name, "as in Apache Kafka, this setting has no effect in " + o.Source + "; write it into the properties",
		})
	}
	return nil
}

// isMisspelled reports whether name is close to a known name. It ignores case, and allows one typo
// per ten characters, up to two.
func isMisspelled(name, known string) bool {
	name, known = strings.ToLower(name), strings.ToLower(known)
	allowed := min(len(known)/10, 2)
	return max(len(name)-len(known), len(known)-len(name)) <= allowed && words.Distance(name, known) <= allowed
}

func refuseJava(o jvm.Option, why string) error {
	where := ""
	if o.Source != "" {
		where = " in " + o.Source
	}
	return verbatimError(o.Name, "%s%s %s. Remove it, or go on without it: add -D%s=%[1]s to KAFKA_OPTS", o.Name, where, why, IgnoreJavaKey)
}

// javaUses returns the security-related features, such as TLS and SASL, that a node with these
// settings uses.
func (v *Values) javaUses() Uses {
	uses := UsesServer
	consoleUsesHTTPS := strings.Contains(strings.ToLower(v.String("web.console.schema.registry.url")), "https://")
	if len(v.httpsListeners()) > 0 || v.usesStore() || consoleUsesHTTPS {
		uses |= UsesTLS
	}
	if v.OnZooKeeper() {
		uses |= ZooKeeperUses(v.staticProps())
	}
	ls, err := v.Listeners()
	if err != nil {
		return uses // checkBroker reports this error.
	}
	for _, l := range slices.Concat(ls.Broker, ls.Controller) {
		mechanisms, own := v.Text(l.prefix() + "sasl.enabled.mechanisms")
		if !own {
			mechanisms, _ = v.Text("sasl.enabled.mechanisms")
		}
		uses |= protocolUses(l.Protocol, mechanisms)
	}
	// A broker uses the controller listener's protocol as a client, even if it has no such listener
	// itself.
	if !v.OnZooKeeper() {
		uses |= protocolUses(v.ControllerListener().Protocol, v.String("sasl.mechanism.controller.protocol"))
	}
	return uses
}

// ClientUses returns the security-related features, such as TLS and SASL, that a Kafka client with
// these properties uses.
func ClientUses(props map[string]string) Uses {
	mechanism := cmp.Or(props["sasl.mechanism"], "GSSAPI")
	return protocolUses(props["security.protocol"], mechanism)
}

// ZooKeeperUses is like ClientUses, but takes the properties of a ZooKeeper client. Call [AddJava]
// first.
func ZooKeeperUses(props map[string]string) Uses {
	uses := UsesZooKeeper
	if IsTrue(props["zookeeper.ssl.client.enable"]) ||
		strings.EqualFold(props["zookeeper.client.secure"], "true") {
		uses |= UsesTLS
	}
	hasLogin := props[loginConfigKey] != "" || props["zookeeper.sasl.jaas.config"] != ""
	if hasLogin && !strings.EqualFold(trim(props["zookeeper.sasl.client"]), "false") {
		uses |= UsesSASL | usesDigest
	}
	return uses
}

func protocolUses(protocol, mechanisms string) (uses Uses) {
	protocol, mechanisms = strings.ToUpper(trim(protocol)), strings.ToUpper(mechanisms)
	if strings.HasSuffix(protocol, "SSL") {
		uses |= UsesTLS
	}
	if !strings.HasPrefix(protocol, "SASL_") {
		return uses
	}
	uses |= UsesSASL
	for _, mechanism := range splitList(mechanisms) {
		uses |= mechanismUses[mechanism]
	}
	return uses
}
