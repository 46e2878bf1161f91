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

// Java's system and security properties are settings under their own names. They come from Java's options, or from a properties
// file. They count for the whole process: never for one listener, and never as a change at run time.

// JavaKey is a row of facts/java.tsv.
type JavaKey struct {
	Name     string   // with * at the end, all names that begin so and have no row of their own
	Kind     string   // where Java reads it: system, security or both; see ignores for "only system" and "only security"
	Subject  Uses     // it decides something only in a process with one of these
	Status   Status   // Used, Refused or Irrelevant
	Harmless []string // values that ask for nothing, or for what this program does anyway; * stands for all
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

// JavaKeys returns the rows of the table. The caller must not change them.
func JavaKeys() []*JavaKey { return javaFacts().keys }

// LookupJava returns the row of a property of Java: that of its name, or of its longest prefix. It returns nil if there is none.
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

// IsJava reports whether a setting is a property of Java, and so counts for the whole process.
func IsJava(name string) bool {
	if strings.HasPrefix(name, optionPrefix) {
		return true
	}
	k := Lookup(ScopeBroker, name)
	return (k == nil || k.Own) && LookupJava(name) != nil
}

// javaForListener returns the property of Java that name would set for one listener, or "".
func javaForListener(name string) string {
	rest, ok := strings.CutPrefix(name, "listener.name.")
	if !ok {
		return ""
	}
	if k := listenerOverride(name); k != nil && !IsJava(k.Name) {
		return "" // such as ssl.keystore.type, which only ends like keystore.type
	}
	for range 2 { // after the listener, and after a mechanism
		_, rest, _ = strings.Cut(rest, ".")
		if k := LookupJava(rest); k != nil && k.Status != Irrelevant && IsJava(rest) {
			return rest
		}
	}
	return ""
}

// Each option of Java travels with the properties as the entry "java option KIND NAME" = "SOURCE\nVALUE". So whoever checks the
// properties can name the variable, and whoever reads a login configuration has all system properties. No answer shows these entries.
const optionPrefix = "java option "

// AddJava adds Java's options to the properties of a file. It checks nothing: [ParseBroker] or [CheckJava] must follow.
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
			continue // an empty name of a file or of a section is none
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

// ignores reports whether an option stands where Java does not read it, and could only take protection away. All other properties count
// in either place, because whoever writes one wants the protection.
func (k *JavaKey) ignores(o jvm.Option) bool {
	return k.Kind == "only security" && o.Kind == jvm.System || k.Kind == "only system" && o.Kind == jvm.Security
}

// settingValue is the value of an option as a setting.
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

// SystemProperties returns all options -Dname=value that [AddJava] has added to props, also those that are no settings. Their values
// may be passwords.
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

// withoutJavaAtRunTime drops the properties of Java from the changes at run time. They are refused, but a controller of Apache Kafka or
// of an older version stores them.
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

// javaText returns a property of Java.
func (v *Values) javaText(name string) (string, bool) {
	if !IsJava(name) {
		return "", false
	}
	text, ok := v.staticProps()[name]
	return text, ok
}

// isProcessWide reports whether a name sets a property of Java, or tries to set one for a listener.
func isProcessWide(name string) bool { return IsJava(name) || javaForListener(name) != "" }

// checkJavaUpdate refuses changes of Java's properties at run time. They limit what such changes may do, as the list of allowed
// addresses does, so whoever may alter a broker must not be able to alter them.
func checkJavaUpdate(props map[string]string) error {
	for _, name := range sortedKeys(props) {
		if isProcessWide(name) && Lookup(ScopeBroker, name) == nil {
			return fmt.Errorf("%w: Cannot update these configs dynamically: [%s]. A property of Java counts for the whole process; set it where the broker starts", ErrNotDynamic, name)
		}
	}
	return nil
}

// Network returns the network on which a server listens at an address. As in Java, one for all addresses has IPv6 too, unless the
// properties ask for IPv4: the firewall may then have no rules for IPv6.
func Network(props map[string]string, addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	if strings.EqualFold(trim(props["java.net.preferIPv4Stack"]), "true") && (host == "" || host == "0.0.0.0") {
		return "tcp4"
	}
	return "tcp"
}
