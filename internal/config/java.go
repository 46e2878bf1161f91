package config

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"

	"gregor/internal/config/jvm"
)

// gregor treats Java's system and security properties as settings with the same names. They come
// from JVM options or from a properties file. They apply to the whole process, and cannot be set
// for one listener or changed at run time.

// JavaKey describes how gregor treats one Java property. It is a row of facts/java.tsv.
type JavaKey struct {
	// Name is the name of the property. A final * matches all properties with that prefix that are
	// not listed separately.
	Name string
	// Kind says whether Java reads this as a system property or as a security property:
	//   - "system", "security" or "both": gregor accepts the property in either form.
	//   - "only system" or "only security": gregor accepts only the named form, and ignores the
	//     other.
	Kind string
	// Subject is the set of features that the property affects. A process validates the property
	// only if it uses one of these features.
	Subject Uses
	Status  Status // Used, Refused or Irrelevant
	// Harmless lists values that are always accepted, because they have no effect or match what
	// gregor does anyway. "*" matches any value.
	Harmless []string
	Why      string
}

type javaTable struct {
	keys     []*JavaKey
	byName   map[string]*JavaKey
	prefixes []*JavaKey
}

var javaFacts = sync.OnceValue(func() javaTable {
	text, err := facts.ReadFile("facts/java.tsv")
	if err != nil {
		panic(err)
	}
	t := javaTable{byName: map[string]*JavaKey{}}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSuffix(line, "\n")
		if line == "" || line[0] == '#' || strings.HasPrefix(line, "name\t") {
			continue
		}
		k, err := parseJavaKey(line)
		if err != nil {
			panic(fmt.Sprintf("facts/java.tsv: %q: %v", line, err))
		}
		t.keys = append(t.keys, k)
		t.byName[k.Name] = k
		if strings.HasSuffix(k.Name, "*") {
			t.prefixes = append(t.prefixes, k)
		}
	}
	return t
})

func parseJavaKey(line string) (*JavaKey, error) {
	col := strings.Split(line, "\t")
	if len(col) != 6 {
		return nil, fmt.Errorf("%d columns, want 6", len(col))
	}
	status, ok := statusNames[col[3]]
	if !ok {
		return nil, fmt.Errorf("status %q", col[3])
	}
	k := &JavaKey{Name: col[0], Kind: col[1], Status: status, Why: col[5]}
	for subject := range strings.SplitSeq(col[2], ",") {
		if subjects[subject] == 0 {
			return nil, fmt.Errorf("subject %q", subject)
		}
		k.Subject |= subjects[subject]
	}
	if col[4] != "" {
		k.Harmless = strings.Split(col[4], "|")
	}
	return k, nil
}

// JavaKeys returns all Java properties that facts/java.tsv lists. The caller must not modify them.
func JavaKeys() []*JavaKey { return javaFacts().keys }

// LookupJava returns the row for a Java property: the row with exactly this name, or else the row
// with the longest matching prefix. It returns nil if no row matches.
func LookupJava(name string) *JavaKey {
	t := javaFacts()
	if k := t.byName[name]; k != nil {
		return k
	}
	var found *JavaKey
	for _, k := range t.prefixes {
		if strings.HasPrefix(name, k.Name[:len(k.Name)-1]) && (found == nil || len(k.Name) > len(found.Name)) {
			found = k
		}
	}
	return found
}

// IsJava reports whether a setting is a Java property, which applies to the whole process.
func IsJava(name string) bool {
	if strings.HasPrefix(name, optionPrefix) {
		return true
	}
	k := Lookup(ScopeBroker, name)
	return (k == nil || k.Own) && LookupJava(name) != nil
}

// javaForListener recognizes a Java property with a listener's prefix, and returns the name of the
// property. It returns "" for other names.
func javaForListener(name string) string {
	rest, ok := strings.CutPrefix(name, "listener.name.")
	if !ok {
		return ""
	}
	if k := listenerOverride(name); k != nil && !IsJava(k.Name) {
		return "" // Kafka's ssl.keystore.type, for example, is not Java's keystore.type.
	}
	for range 2 { // Strip the listener's name first, and then a SASL mechanism.
		_, rest, _ = strings.Cut(rest, ".")
		if k := LookupJava(rest); k != nil && k.Status != Irrelevant && IsJava(rest) {
			return rest
		}
	}
	return ""
}

// optionPrefix starts the keys under which AddJava stores JVM options in the properties map:
//
//	"java option KIND NAME" = "SOURCE\nVALUE"
//
// With these entries, an error message can name the environment variable that set an option, and a
// JAAS file can refer to any system property. They are never sent to clients.
const optionPrefix = "java option "

// AddJava merges JVM options into the properties from a file. It validates nothing, so the caller
// must call [ParseBroker] or [CheckJava] afterwards.
func AddJava(props map[string]string, options jvm.Options) {
	ignored := ignoredOptions(props, options)
	added := map[string]jvm.Option{}
	for _, o := range options {
		if ignored(o.Name) || o.Kind == jvm.Security && ignored(jvm.SecurityFile) {
			continue
		}
		props[optionPrefix+string(o.Kind)+" "+o.Name] = o.Source + "\n" + o.Value
		k := LookupJava(o.Name)
		if k == nil || o.Kind != jvm.System && o.Kind != jvm.Security || k.ignores(o) {
			continue
		}
		if o.Value == "" && Lookup(ScopeBroker, o.Name) != nil && o.Name != allowedURLsKey {
			continue // An empty file name or section name counts as not set.
		}
		if _, both := added[o.Name]; !both || o.Kind == jvm.System {
			added[o.Name] = o
		}
	}
	for name, o := range added {
		if _, inFile := props[name]; !inFile {
			props[name] = settingValue(o)
		}
	}
}

const (
	loginConfigKey = "java.security.auth.login.config"
	allowedURLsKey = "org.apache.kafka.sasl.oauthbearer.allowed.urls"
)

// ignores reports whether the JVM option o must be ignored because it is the wrong kind of
// property. For example, o is a system property, but Java reads only the security property of that
// name.
//
// The kind matters only for properties that could weaken security. A property that adds protection
// is honoured as either kind, because the operator evidently wants that protection.
func (k *JavaKey) ignores(o jvm.Option) bool {
	return k.Kind == "only security" && o.Kind == jvm.System || k.Kind == "only system" && o.Kind == jvm.Security
}

// settingValue converts the value of a JVM option to the value of the setting with the same name.
func settingValue(o jvm.Option) string {
	if o.Name == loginConfigKey {
		return jvm.Path(strings.TrimPrefix(o.Value, "="))
	}
	return o.Value
}

// javaOptions returns the options that AddJava has added.
func javaOptions(props map[string]string) jvm.Options {
	var options jvm.Options
	for _, key := range sortedKeys(props) {
		if id, ok := strings.CutPrefix(key, optionPrefix); ok {
			kind, name, _ := strings.Cut(id, " ")
			source, value, _ := strings.Cut(props[key], "\n")
			options = append(options, jvm.Option{Kind: jvm.Kind(kind), Name: name, Value: value, Source: source})
		}
	}
	return options
}

// SystemProperties returns all -Dname=value options that [AddJava] has stored in props, including
// those that are not settings. Their values may be passwords.
func SystemProperties(props map[string]string) map[string]string {
	all := map[string]string{}
	for _, o := range javaOptions(props) {
		if o.Kind == jvm.System {
			all[o.Name] = o.Value
		}
	}
	return all
}

// SystemProperties returns all options -Dname=value of a broker. Their values may be passwords.
func (v *Values) SystemProperties() map[string]string { return SystemProperties(v.staticProps()) }

func (v *Values) staticProps() map[string]string { return v.layers[len(v.layers)-1].props }

// withoutJavaAtRunTime removes Java properties from a broker's dynamic settings. gregor refuses to
// set them dynamically, but Apache Kafka or an older release may have stored them.
func withoutJavaAtRunTime(scope Scope, layers []layer) []layer {
	if scope != ScopeBroker {
		return layers
	}
	layers = slices.Clone(layers)
	for i, l := range layers {
		if l.source != SourceStatic {
			layers[i].props = maps.Clone(l.props)
			maps.DeleteFunc(layers[i].props, func(name, _ string) bool { return isProcessWide(name) })
		}
	}
	return layers
}

// javaText returns the value of a Java property from the static settings, and whether it is set.
func (v *Values) javaText(name string) (string, bool) {
	if !IsJava(name) {
		return "", false
	}
	text, ok := v.staticProps()[name]
	return text, ok
}

// isProcessWide reports whether name is a Java property, with or without a listener's prefix.
func isProcessWide(name string) bool { return IsJava(name) || javaForListener(name) != "" }

// checkJavaUpdate refuses dynamic changes of Java properties. Some of these properties, such as the
// list of allowed OAuth URLs, restrict what dynamic settings may do. So a user who may alter a
// broker's settings must not be able to change them.
func checkJavaUpdate(props map[string]string) error {
	for _, name := range sortedKeys(props) {
		if isProcessWide(name) && Lookup(ScopeBroker, name) == nil {
			return fmt.Errorf(
				"%w: Cannot update these configs dynamically: [%s]. A property of Java counts for the whole process; set it where the broker starts",
				ErrNotDynamic, name)
		}
	}
	return nil
}

// Network returns the network argument of net.Listen for addr. As in Java, a wildcard address
// includes IPv6 unless java.net.preferIPv4Stack is true. That property must be honoured, because
// the firewall may have no rules for IPv6.
func Network(props map[string]string, addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	if IsTrue(props["java.net.preferIPv4Stack"]) && (host == "" || host == "0.0.0.0") {
		return "tcp4"
	}
	return "tcp"
}
