package config

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/base/userfile"
	"gregor/internal/config/jvm"
)

// ReadProperties reads a properties file as Java does (see [properties.Parse]). Blanks at the end
// of a value are part of it. A path such as C:\kafka is refused with [ErrBackslashes], because
// parsing would drop its unescaped backslashes.
func ReadProperties(path string) (map[string]string, error) {
	props, _, err := ReadServerProperties(path, nil)
	return props, err
}

// ReadServerProperties is like [ReadProperties], but also applies the key=value pairs from the
// command line. A value with unescaped backslashes, such as C:\kafka, is normally an error. If the
// server already has data, it only causes a warning.
func ReadServerProperties(path string, pairs []string) (map[string]string, []Warning, error) {
	data, err := userfile.Read(path, math.MaxInt32)
	if err != nil {
		return nil, nil, err
	}
	props, err := properties.Parse(data)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	overrides := map[string]string{}
	if err := Override(overrides, pairs); err != nil {
		return nil, nil, err
	}
	maps.Copy(props, overrides)
	warnings, err := checkBackslashes(data, props, overrides)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	return props, warnings, nil
}

// ReadClientProperties reads the settings of a consumer, a producer or a tool. Blanks around a
// value are removed, as Kafka does for all typed settings, and values may come from
// config.providers.
func ReadClientProperties(path string, java jvm.Options) (map[string]string, error) {
	props, err := ReadProperties(path)
	if err != nil {
		return nil, err
	}
	if props, err = ResolveClient(props, java); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return props, nil
}

// ResolveClient replaces the references to config providers in a client's settings, and trims the
// values. A JVM option can restrict the allowed providers, and the settings cannot override that
// restriction.
func ResolveClient(props map[string]string, java jvm.Options) (map[string]string, error) {
	if allowed, ok := java.Property(allowedProvidersKey); ok {
		if err := checkProviderClasses(props, allowed); err != nil {
			return nil, err
		}
	}
	resolved, _, err := resolve(props)
	if err != nil {
		return nil, err
	}
	for key, value := range resolved {
		resolved[key] = trim(value)
	}
	return resolved, nil
}

// trim works like Java's String.trim.
func trim(s string) string { return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' }) }

// IsTrue reports whether the text of a boolean setting means true. Like Kafka, it ignores case and
// surrounding white space.
func IsTrue(text string) bool { return strings.EqualFold(trim(text), "true") }

// ListenerPrefix returns the prefix of the settings that apply only to the named listener.
func ListenerPrefix(listener string) string {
	return "listener.name." + strings.ToLower(listener) + "."
}

// ErrOverride is returned for a command-line setting that is not key=value.
var ErrOverride = errors.New("expected key=value")

func isSensitive(pair string) bool {
	name, _, _ := strings.Cut(pair, "=")
	k := keyOf(strings.TrimSpace(name))
	return k != nil && k.Sensitive()
}

// Override sets key=value pairs from a command line in props.
func Override(props map[string]string, pairs []string) error {
	for i, pair := range pairs {
		key, value, ok := strings.Cut(pair, "=")
		if !ok || strings.TrimSpace(key) == "" {
			// The argument may be the second half of an unquoted password with a blank in it.
			if i > 0 && isSensitive(pairs[i-1]) {
				pair = "[hidden]"
			}
			return fmt.Errorf("--override %s: %w", pair, ErrOverride)
		}
		props[strings.TrimSpace(key)] = value
	}
	return nil
}
