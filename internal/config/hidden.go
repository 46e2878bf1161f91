package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Hidden is a setting of a node's properties file that has no effect, because the cluster has
// stored another value.
type Hidden struct {
	// Key is the name in the file. StoredKey is the same, or that of the setting in another unit.
	Key, StoredKey string
	Source         Source // SourceBroker or SourceClusterDefault
	// FileValue and StoredValue are empty unless they are numbers or booleans. Any text may contain
	// a secret, also that of a setting which is no password.
	FileValue, StoredValue string
}

// Hidden returns the settings of a broker's properties file that stored values override, by name.
func (v *Values) Hidden() (all []Hidden) {
	file := v.staticProps()
	for _, name := range sortedKeys(file) {
		storedName, source, ok := v.storedFor(name)
		if !ok {
			continue
		}
		own, stored := parseLeniently(name, file[name]), parseLeniently(storedName, v.layer(source)[storedName])
		if !reflect.DeepEqual(inMillis(name, own), inMillis(storedName, stored)) {
			all = append(all, Hidden{name, storedName, source, showUnlessText(own), showUnlessText(stored)})
		}
	}
	return all
}

// storedFor finds the stored setting that takes precedence over a setting of the file.
func (v *Values) storedFor(name string) (storedName string, source Source, ok bool) {
	group := brokerSynonyms(name)
	for _, synonym := range group[:slices.Index(group, name)+1] {
		for _, source := range runTimeSources {
			if _, ok := v.layer(source)[synonym]; ok {
				return synonym, source, true
			}
		}
	}
	return "", SourceUnknown, false
}

// parseLeniently returns the typed value of a broker's setting, or the text if it has none.
func parseLeniently(name, text string) any {
	k := Lookup(ScopeBroker, name)
	if k == nil {
		k = listenerOverride(name)
	}
	if k != nil {
		if value, err := k.Parse(text); err == nil {
			return value
		}
	}
	return trim(text)
}

// inMillis converts hours and minutes. It returns other values, and -1 for "no limit", unchanged.
func inMillis(name string, value any) any {
	switch n, _ := value.(int64); {
	case n > 0 && strings.HasSuffix(name, ".hours"):
		return n * 3_600_000
	case n > 0 && strings.HasSuffix(name, ".minutes"):
		return n * 60_000
	}
	return value
}

func showUnlessText(value any) string {
	switch value.(type) {
	case bool, int64, float64:
		return fmt.Sprint(value)
	}
	return ""
}
