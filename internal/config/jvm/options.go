package jvm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/properties"
)

// Program says whose script starts Java. Some variables count only for some scripts.
type Program int8

const (
	Tool Program = iota
	Broker
	ZooKeeperServer
	ZooKeeperShell
)

// Kind is the form of an option.
type Kind string

const (
	System     Kind = "system"     // -Dname=value
	Security   Kind = "security"   // a line of the file that java.security.properties names
	Agent      Kind = "agent"      // -javaagent and the like; Name is the file, without its directory and its arguments
	Stray      Kind = "stray"      // a word that is no option; Name is its part before =, and may be a piece of a password
	Unreadable Kind = "unreadable" // Name is a variable or java.security.properties, and Value says why it cannot be read
)

// Option is something that Java would have been told.
type Option struct {
	Kind   Kind
	Name   string
	Value  string
	Source string // a variable, or a file and the variable that names it
}

// Options has at most one option of each kind and name: the one that counts.
type Options []Option

// Property returns a system property.
func (o Options) Property(name string) (value string, ok bool) {
	i := o.index(System, name)
	if i < 0 {
		return "", false
	}
	return o[i].Value, true
}

func (o Options) index(kind Kind, name string) int {
	return slices.IndexFunc(o, func(option Option) bool { return option.Kind == kind && option.Name == name })
}

// Variables returns the variables with options for a program. A later one overrides an earlier one.
func Variables(p Program) []string {
	names := []string{"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS"}
	switch p {
	case ZooKeeperServer:
		names = append(names, "SERVER_JVMFLAGS", "JVMFLAGS")
	case ZooKeeperShell:
		names = append(names, "CLIENT_JVMFLAGS", "JVMFLAGS")
	}
	names = append(names, "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_GC_LOG_OPTS", "KAFKA_JMX_OPTS", "KAFKA_LOG4J_OPTS", "KAFKA_OPTS")
	if p == Broker || p == ZooKeeperServer {
		names = append(names, "EXTRA_ARGS")
	}
	return append(names, "_JAVA_OPTIONS")
}

// Read returns the options of a program. It does not fail: what cannot be read becomes an option of the kind [Unreadable],
// because only the caller knows whether that matters.
func Read(p Program, getenv func(string) string) Options {
	return (&reader{getenv: getenv, systemPolicy: "/etc/crypto-policies/back-ends/java.config"}).read(p)
}

func (r *reader) read(p Program) Options {
	r.position = map[Option]int{}
	if home := cmp.Or(r.getenv("HOME"), r.getenv("USERPROFILE")); home != "" {
		r.add(Option{System, "user.home", home, "HOME"})
	}
	for _, variable := range Variables(p) {
		if err := r.readVariable(variable); err != nil {
			r.add(Option{Unreadable, variable, err.Error(), variable})
		}
	}
	if i := r.options.index(System, SecurityFile); i >= 0 {
		named := r.options[i]
		if err := r.readSecurity(named); err != nil {
			r.add(Option{Unreadable, SecurityFile, err.Error(), named.Source})
		}
	}
	return r.options
}

type reader struct {
	getenv       func(string) string
	systemPolicy string // the file of security properties that Red Hat's crypto policies write

	options  Options
	position map[Option]int // in options, by kind and name
	included int            // files of security properties that have been read
}

func (r *reader) add(o Option) {
	id := Option{Kind: o.Kind, Name: o.Name}
	if i, ok := r.position[id]; ok {
		r.options[i] = o
		return
	}
	r.position[id] = len(r.options)
	r.options = append(r.options, o)
}

func (r *reader) readVariable(variable string) error {
	text := r.getenv(variable)
	if !strings.Contains(variable, "JAVA_") {
		return r.readWords(shellWords(text), variable, 0)
	}
	words, err := quotedWords(text)
	if err != nil {
		return err
	}
	return r.readWords(words, variable, 0)
}

// maxFileDepth allows what Java allows: a file of arguments that names a -XX:VMOptionsFile.
const maxFileDepth = 2

func (r *reader) readWords(words []string, source string, depth int) error {
	for i := 0; i < len(words); i++ {
		name, value, _ := strings.Cut(words[i], "=")
		var err error
		switch {
		case takesArgument(words[i]):
			i++
		case strings.HasPrefix(name, "-D"):
			r.add(Option{System, name[len("-D"):], value, source})
		case name == "-XX:VMOptionsFile":
			err = r.readArguments(value, quotedWords, source, depth)
		case strings.HasPrefix(name, "@") && !strings.HasPrefix(name, "@@"):
			err = r.readArguments(words[i][len("@"):], fileWords, source, depth)
		case strings.HasPrefix(name, "-javaagent:"), strings.HasPrefix(name, "-agentlib:"), strings.HasPrefix(name, "-agentpath:"):
			r.add(Option{Agent, name[strings.LastIndexAny(name, `:/\`)+1:], "", source})
		case !strings.HasPrefix(name, "-") || strings.HasPrefix(name, "--D") || strings.HasPrefix(name, "-d") && strings.Contains(name, "."):
			r.add(Option{Stray, name, "", source})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readArguments reads a file with further options.
func (r *reader) readArguments(path string, split func(string) ([]string, error), source string, depth int) error {
	if depth == maxFileDepth {
		return fmt.Errorf("%s: files of options are nested too deeply; write its options into the file that names it", path)
	}
	data, err := properties.ReadFile(path, maxFileBytes)
	if err != nil {
		return err
	}
	text, err := properties.Decode(data)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	words, err := split(text)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return r.readWords(words, fileSource(path, source), depth+1)
}

func fileSource(path, namedBy string) string { return path + " (from " + namedBy + ")" }

const maxFileBytes = 1 << 20
