package jvm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/base/userfile"
)

// Program identifies one of Apache Kafka's scripts, such as kafka-server-start.sh. Each script
// takes its JVM options from a different set of environment variables.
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
	// System is a system property, -Dname=value.
	System Kind = "system"
	// Security is a line of the file that java.security.properties names.
	Security Kind = "security"
	// Agent is -javaagent, -agentlib or -agentpath. Option.Name is the base name of the agent's
	// file.
	Agent Kind = "agent"
	// Stray is a word that is not a valid JVM option. Option.Name is the word up to any "=". Treat
	// it as a secret, because it may be the rest of an unquoted password.
	Stray Kind = "stray"
	// Unreadable stands for options that could not be read. Option.Name is the name of the
	// environment variable, or "java.security.properties". Option.Value is the error.
	Unreadable Kind = "unreadable"
)

// Option is one JVM option or security property.
type Option struct {
	Kind  Kind
	Name  string
	Value string
	// Source says where the option was found: an environment variable such as "KAFKA_OPTS", or a
	// file such as "jvm.args (from KAFKA_OPTS)".
	Source string
}

// Options contains the effective JVM options, at most one for each kind and name.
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

// Variables returns the environment variables from which a program takes JVM options. Later
// variables override earlier ones.
func Variables(p Program) []string {
	names := []string{"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS"}
	switch p {
	case ZooKeeperServer:
		names = append(names, "SERVER_JVMFLAGS", "JVMFLAGS")
	case ZooKeeperShell:
		names = append(names, "CLIENT_JVMFLAGS", "JVMFLAGS")
	}
	names = append(names, "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS",
		"KAFKA_GC_LOG_OPTS", "KAFKA_JMX_OPTS", "KAFKA_LOG4J_OPTS", "KAFKA_OPTS")
	if p == Broker || p == ZooKeeperServer {
		names = append(names, "EXTRA_ARGS")
	}
	return append(names, "_JAVA_OPTIONS")
}

// Read returns the JVM options of a program. It never fails: an unreadable source becomes an option
// of the kind [Unreadable], because only the caller knows whether that matters.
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
	position map[Option]int // position maps a kind and name to an index in options.
	included int            // included counts the security files read so far.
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

// maxFileDepth limits the nesting of option files. As in Java, an argument file may name a
// -XX:VMOptionsFile.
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
		case !strings.HasPrefix(name, "-") || strings.HasPrefix(name, "--D") ||
			strings.HasPrefix(name, "-d") && strings.Contains(name, "."):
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
	data, err := userfile.Read(path, maxFileBytes)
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
