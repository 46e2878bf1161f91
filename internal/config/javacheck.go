package config

import (
	"regexp"
	"slices"
	"strings"

	"gregor/internal/config/jvm"
)

// Uses says what a process does. A property of Java about something else has nothing to decide, and is not checked.
type Uses uint16

const (
	UsesTLS       Uses = 1 << iota
	UsesSASL           // any login with a login configuration, also at ZooKeeper
	UsesKerberos       // GSSAPI
	UsesOAuth          // OAUTHBEARER
	UsesZooKeeper      // as a client
	UsesServer         // it is a broker, a controller or a ZooKeeper server
	usesPlain
	usesScram256
	usesScram512
	usesDigest

	usesSecurity = UsesTLS | UsesSASL
)

// mechanismUses are the mechanisms of SASL. DIGEST-MD5 is that of ZooKeeper.
var mechanismUses = map[string]Uses{
	"GSSAPI": UsesKerberos, "OAUTHBEARER": UsesOAuth, "PLAIN": usesPlain, "SCRAM-SHA-256": usesScram256, "SCRAM-SHA-512": usesScram512, "DIGEST-MD5": usesDigest,
}

// subjects are the words of the table. The addresses of an identity provider are asked with TLS.
var subjects = map[string]Uses{
	"tls": UsesTLS | UsesOAuth, "sasl": UsesSASL, "kerberos": UsesKerberos, "oauth": UsesOAuth, "zookeeper": UsesZooKeeper, "server": UsesServer,
}

// IgnoreJavaKey lists options of Java that count as not given.
const IgnoreJavaKey = "gregor.java.ignore"

// ignoredOptions returns whether the operator has said that an option is not needed.
func ignoredOptions(props map[string]string, options jvm.Options) func(name string) bool {
	asOption, _ := options.Property(IgnoreJavaKey)
	names := splitList(props[IgnoreJavaKey] + "," + asOption)
	return func(name string) bool { return name != "" && slices.Contains(names, name) }
}

// CheckJava judges the properties of Java in props, after [AddJava]. It returns an [*Error] for one that asks for a protection
// that this program does not give. Neither the error nor the warnings have a value, because any of them may be a password.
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
			return nil, whole(name, "%s: a property of Java counts for the whole process, not for one listener; write %s", name, base)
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

// checkMechanisms refuses a mechanism that is both enabled and disabled. Java would offer it, and fail each login.
func checkMechanisms(props map[string]string, uses Uses) error {
	const key = "jdk.sasl.disabledMechanisms"
	if uses&^(UsesTLS|UsesServer) == UsesSASL {
		uses |= usesDigest // a ZooKeeper server
	}
	for _, mechanism := range splitList(strings.ToUpper(props[key])) {
		if mechanismUses[mechanism]&uses != 0 {
			return whole(key, "%s forbids %s, but the settings use it: choose another mechanism, or remove it from that list", key, mechanism)
		}
	}
	return nil
}

type javaCheck struct {
	props    map[string]string
	uses     Uses
	warnings []Warning
}

// withoutEffect is the same for all options, so that they share one line of the log.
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
	case k.Status == Refused && !strings.HasSuffix(o.Name, ".debug"): // guides have many such names that Java does not know either
		return refuseJava(o, "is not supported: "+k.Why)
	default:
		c.warnings = append(c.warnings, Warning{o.Name, withoutEffect})
	}
	return nil
}

// harmless compares without regard to case and blanks. In the table, "" is the empty value, and * at the end stands for any rest.
func (k *JavaKey) harmless(value string) bool {
	simple := func(s string) string { return strings.ToLower(strings.Join(strings.Fields(s), "")) }
	value = simple(value)
	return slices.ContainsFunc(k.Harmless, func(harmless string) bool {
		harmless = strings.Trim(simple(harmless), `"`)
		prefix, open := strings.CutSuffix(harmless, "*")
		return value == harmless || open && strings.HasPrefix(value, prefix)
	})
}

// conflict refuses a property with two values. Which of them protects more cannot be told in general.
func (c *javaCheck) conflict(k *JavaKey, o jvm.Option) error {
	inForce, set := c.props[o.Name]
	if !set || !IsJava(o.Name) || k.Status != Used || k.Subject&c.uses == 0 || o.Name == IgnoreJavaKey || trim(inForce) == trim(settingValue(o)) {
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
		// These say where the logins are, and a shell often has the variable of a broker while it runs a tool.
		c.warnings = append(c.warnings, Warning{o.Name, "the value in " + other + " counts, not the different one in " + o.Source})
		return nil
	}
	return whole(o.Name, "%s has one value in %s and another in %s; remove one of them", o.Name, o.Source, other)
}

// unreadable refuses options that nobody can see, if they could matter. Java does not start without a file of arguments either.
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
		return whole(o.Name, "%s cannot be read: %s; correct the variable", o.Name, o.Value)
	}
	return refuseJava(o, "cannot be read: "+o.Value)
}

// agent lets all agents pass but those whose name says that they protect. Nearly all agents measure, and their files have any name.
func (c *javaCheck) agent(o jvm.Option) error {
	if c.uses&UsesServer == 0 {
		return nil
	}
	if regexp.MustCompile(`(?i)secur|protect|rasp|contrast|waratek|imperva|fips|crypt|auth|ranger|tls|ssl|spiffe|firewall`).MatchString(o.Name) {
		return refuseJava(o, "is an agent that seems to protect the server, and this program cannot load agents")
	}
	c.warnings = append(c.warnings, Warning{o.Name, withoutEffect})
	return nil
}

// stray refuses a known property whose -D is missing or damaged, as by the dash of a word processor.
func (c *javaCheck) stray(o jvm.Option) error {
	name := strings.TrimLeftFunc(o.Name, func(r rune) bool { return r < 'a' || r > 'z' })
	for _, name := range []string{name, strings.TrimPrefix(name, "d")} {
		if k := LookupJava(name); k != nil && k.Status != Irrelevant && k.Subject&c.uses != 0 {
			return whole(name, "%s: %s is not written as an option of Java; write -D%[2]s=VALUE", o.Source, name)
		}
	}
	return nil
}

// misplaced judges a system property without a row. Most belong to other programs, or to ${name} in a login configuration.
func (c *javaCheck) misplaced(o jvm.Option) error {
	if o.Kind != jvm.System {
		return nil
	}
	for _, k := range JavaKeys() {
		// Other programs have names for proxies that differ from Java's in one letter, such as https.nonProxyHosts.
		if k.Status == Irrelevant || k.Subject&c.uses == 0 || strings.Contains(strings.ToLower(k.Name), "proxy") {
			continue
		}
		if isMisspelled(o.Name, k.Name) {
			return refuseJava(o, "is not known (is "+k.Name+" meant?)")
		}
	}
	if k := Lookup(ScopeBroker, o.Name); k != nil && c.uses&UsesServer != 0 && IsAboutSecurity(o.Name) && c.props[o.Name] != o.Value {
		c.warnings = append(c.warnings, Warning{o.Name, "as in Apache Kafka, this setting has no effect in " + o.Source + "; write it into the properties"})
	}
	return nil
}

// isMisspelled reports whether name differs from a long known name only in case and in at most two letters.
func isMisspelled(name, known string) bool {
	name, known = strings.ToLower(name), strings.ToLower(known)
	allowed := min(len(known)/10, 2)
	return max(len(name)-len(known), len(known)-len(name)) <= allowed && distance(name, known) <= allowed
}

func refuseJava(o jvm.Option, why string) error {
	where := ""
	if o.Source != "" {
		where = " in " + o.Source
	}
	return whole(o.Name, "%s%s %s. Remove it, or go on without it: add -D%s=%[1]s to KAFKA_OPTS", o.Name, where, why, IgnoreJavaKey)
}

// javaUses returns what a broker with these settings does.
func (v *Values) javaUses() Uses {
	uses := UsesServer
	consoleUsesHTTPS := strings.Contains(strings.ToLower(v.String("web.console.schema.registry.url")), "https://")
	if len(v.httpsListeners()) > 0 || v.HasTiering() || consoleUsesHTTPS {
		uses |= UsesTLS
	}
	if v.OnZooKeeper() {
		uses |= ZooKeeperUses(v.staticProps())
	}
	ls, err := v.Listeners()
	if err != nil {
		return uses // the check of the listeners reports it
	}
	for _, l := range slices.Concat(ls.Broker, ls.Controller) {
		mechanisms, own := v.Text("listener.name." + strings.ToLower(l.Name) + ".sasl.enabled.mechanisms")
		if !own {
			mechanisms, _ = v.Text("sasl.enabled.mechanisms")
		}
		uses |= protocolUses(l.Protocol, mechanisms)
	}
	// A broker connects to controllers, although it does not listen as one.
	if !v.OnZooKeeper() {
		uses |= protocolUses(v.ControllerListener().Protocol, v.String("sasl.mechanism.controller.protocol"))
	}
	return uses
}

// ClientUses returns what a client of Kafka with these properties does.
func ClientUses(props map[string]string) Uses {
	mechanism := props["sasl.mechanism"]
	if mechanism == "" {
		mechanism = "GSSAPI"
	}
	return protocolUses(props["security.protocol"], mechanism)
}

// ZooKeeperUses returns what a client of ZooKeeper with these properties does, after [AddJava].
func ZooKeeperUses(props map[string]string) Uses {
	uses := UsesZooKeeper
	if strings.EqualFold(trim(props["zookeeper.ssl.client.enable"]), "true") || strings.EqualFold(props["zookeeper.client.secure"], "true") {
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
