package loginconfig

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"strings"

	"gregor/internal/auth/sasl"
	"gregor/internal/base/properties"
)

const literalAdvice = "if the text is meant literally, set policy.expandProperties=false"

// expandOptions replaces ${name} in the options of modules from a JAAS file. As in Kafka, it is not
// applied to sasl.jaas.config.
func expandOptions(modules []sasl.LoginModule, system map[string]string) error {
	for _, m := range modules {
		for _, name := range optionNames(m) {
			value, err := expandOption(m.Options[name], system)
			if err != nil {
				return fmt.Errorf("option %s: %w", name, err)
			}
			m.Options[name] = value
		}
	}
	return nil
}

func expandOption(text string, system map[string]string) (string, error) {
	value, err := expand(text, system)
	if err != nil {
		return "", fmt.Errorf("%w; %s", err, literalAdvice)
	}
	if value == "" && text != "" {
		return "", errors.New("its system property is empty")
	}
	// The property's value may itself contain an unreplaced placeholder. For example, systemd does
	// not expand variables in Environment= lines.
	if shown, found := properties.Placeholder(value); found {
		return "", fmt.Errorf("%s is not replaced; fill in the value where the file or Java's options are made; %s", shown, literalAdvice)
	}
	return value, nil
}

// expand replaces each ${name} by the system property of that name. As in Java, it leaves ${{...}}
// and an unclosed ${ unchanged, and does not expand recursively.
func expand(text string, system map[string]string) (string, error) {
	var out strings.Builder
	for {
		before, rest, found := strings.Cut(text, "${")
		closing := "}"
		if strings.HasPrefix(rest, "{") {
			closing = "}}"
		}
		name, after, closed := strings.Cut(rest, closing)
		if !found || !closed {
			return out.String() + text, nil
		}
		value := "${" + name + closing
		if closing == "}" {
			var ok bool
			if value, ok = systemProperty(system, name); !ok {
				return "", unknownProperty(name)
			}
		}
		out.WriteString(before)
		out.WriteString(value)
		if out.Len() > maxFileBytes {
			return "", fmt.Errorf("the value is longer than %d bytes", maxFileBytes)
		}
		text = after
	}
}

// unknownProperty returns the error for an undefined ${name}. A random password can contain ${...}
// by chance, so the error hides a name that could be part of one.
func unknownProperty(name string) error {
	shown, _ := properties.Placeholder("${" + name + "}")
	if strings.Contains(name, ":") {
		return fmt.Errorf("%s is not a system property; config.providers work only in the setting sasl.jaas.config, not in a file", shown)
	}
	return fmt.Errorf("%s is not a system property; define it with -DNAME=VALUE in KAFKA_OPTS", shown)
}

// systemProperty looks up a property in Java's options. It also provides the built-in properties
// that are meaningful without a JVM, such as user.home.
func systemProperty(system map[string]string, name string) (string, bool) {
	if value, ok := system[name]; ok && name != "/" {
		return value, true
	}
	switch name {
	case "/", "file.separator":
		return string(os.PathSeparator), true
	case "path.separator":
		return string(os.PathListSeparator), true
	case "line.separator":
		return "\n", true
	case "java.io.tmpdir":
		return os.TempDir(), true
	case "java.home":
		return os.LookupEnv("JAVA_HOME")
	case "user.dir":
		dir, err := os.Getwd()
		return dir, err == nil
	case "user.name":
		if u, err := user.Current(); err == nil {
			return u.Username, true
		}
	case "user.home":
		home, err := os.UserHomeDir()
		return home, err == nil
	}
	return "", false
}
