package tool

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
)

// LoadProperties reads a properties file as Java does. For a client's settings, use
// [config.ReadClientProperties] instead.
func LoadProperties(path string) (map[string]string, error) {
	props, err := config.ReadProperties(path)
	if err != nil {
		return nil, fmt.Errorf("cannot read the properties file %s: %w", path, err)
	}
	return props, nil
}

// KeyValues parses key=value arguments, such as the values of --property. An argument without =
// gets an empty value.
func KeyValues(words []string) map[string]string {
	m := make(map[string]string, len(words))
	for _, w := range words {
		key, value, _ := strings.Cut(w, "=")
		m[key] = value
	}
	return m
}

// WarnNotBoolean warns about values that are neither true nor false, such as "true" with literal
// quotes. Kafka silently treats them as false.
func WarnNotBoolean(log io.Writer, props map[string]string, keys ...string) {
	for _, key := range keys {
		value, ok := props[key]
		if text := strings.ToLower(strings.TrimSpace(value)); ok && text != "true" && text != "false" {
			fmt.Fprintf(log, "WARN %s=%s counts as false. Write %[1]s=true or %[1]s=false.\n", key, value)
		}
	}
}

// WarnMisspelled warns about keys that differ from a known key by one typo, or by case and
// separators. Kafka silently ignores them. Other unknown keys may be meant for a serializer.
func WarnMisspelled(log io.Writer, props map[string]string, known ...string) {
	letters := strings.NewReplacer(".", "", "_", "", "-", "", " ", "").Replace
	for _, key := range slices.Sorted(maps.Keys(props)) {
		typed := letters(strings.ToLower(key))
		i := slices.IndexFunc(known, func(k string) bool { return letters(k) == typed || oneEdit(letters(k), typed) })
		if i >= 0 && !slices.Contains(known, key) {
			fmt.Fprintf(log, "WARN The property %s has no effect. Did you mean %s?\n", Cell(key), known[i])
		}
	}
}

const hidden = "[hidden]"

// MayHaveSecret reports whether an argument sets a password, a key or a login configuration.
func MayHaveSecret(word string) bool {
	word = strings.ToLower(word)
	return slices.ContainsFunc([]string{
		"password=", "secret=", "passphrase=", "keystore.key=", "secret.key=", "jaas.config=", "user.info=", "auth.token=", "registry.url=",
	}, func(
		s string,
	) bool {
		return strings.Contains(word, s)
	})
}

// HideSecret makes an argument safe to print, by hiding its value if that may be a secret.
func HideSecret(word string) string {
	if !MayHaveSecret(word) {
		return word
	}
	name, _, _ := strings.Cut(word, "=")
	return name + "=" + hidden
}

// Below returns the properties whose keys start with prefix, with the prefix removed.
func Below(props map[string]string, prefix string) map[string]string {
	below := map[string]string{}
	for key, value := range props {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			below[rest] = value
		}
	}
	return below
}

// Merge returns a new map with the entries of all maps. Later maps override earlier maps.
func Merge(ms ...map[string]string) map[string]string {
	all := map[string]string{}
	for _, m := range ms {
		maps.Copy(all, m)
	}
	return all
}
