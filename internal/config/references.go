package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A setting that is made at run time may refer to the providers of the properties file (KIP-421). The metadata has the reference, and
// each node resolves it for itself. Providers cannot be defined at run time: with one of their own, those who may change settings
// would get around allowed.paths and allowlist.pattern.

// reference is a setting that was made at run time and has a ${...}.
type reference struct {
	written string
	replacement
	inForce bool  // it has a value: that of the last time if err is set
	err     error // why it cannot be resolved now
}

// references are those of one source, by the name of the setting.
type references map[string]reference

// resolver resolves the settings of one update.
type resolver struct {
	static    map[string]string
	providers providers
	err       error // why no provider may be used
	total     int   // bytes of all values
}

func newResolver(static map[string]string, reader *timedReader, layers ...map[string]string) *resolver {
	r := &resolver{static: static}
	r.providers, r.err = providersOf(static, newProviderFiles(reader.begin()))
	for _, props := range layers {
		for name, text := range props {
			// Apache Kafka may have stored it. It may allow less than the definition in the file, so that one does not stand in for it.
			if IsProviderKey(name) && !repeatsProvider(static, name, text) {
				r.err = fmt.Errorf("%s was set at run time, and differs from the properties file; put it there, or delete it", name)
			}
		}
	}
	return r
}

// repeatsProvider reports whether a definition of a provider says what the properties file says. Kafka's manual has it in each
// change that has a reference.
func repeatsProvider(static map[string]string, name, text string) bool {
	if name == providersKey {
		return !slices.ContainsFunc(splitList(text), func(p string) bool { return !slices.Contains(splitList(static[name]), p) })
	}
	have, ok := static[name]
	return ok && trim(have) == trim(text)
}

// resolve returns the settings that have a value. A reference that cannot be resolved keeps the value that it had before, because a
// secret's file may be away for a moment. Without such a value the setting is left out, and [Values.Blocked] keeps clients away from
// what it would protect.
func (r *resolver) resolve(props map[string]string, before references) (map[string]string, references) {
	values, found := make(map[string]string, len(props)), references{}
	for _, name := range sortedKeys(props) {
		text := props[name]
		k := keyOf(name)
		if k == nil || IsProviderKey(name) || !strings.ContainsAny(text, "${") {
			values[name] = text
			continue
		}
		ref := reference{written: text}
		ref.replacement, ref.err = r.replace(k, name, text)
		ref.inForce = ref.err == nil
		if old := before[name]; !ref.inForce && old.inForce && old.written == text {
			ref.replacement, ref.inForce = old.replacement, true
		}
		if ref.inForce {
			values[name] = ref.text
		}
		if ref.err != nil || len(ref.values) > 0 {
			found[name] = ref
		}
	}
	return values, found
}

func (r *resolver) replace(k *Key, name, text string) (replacement, error) {
	if r.err != nil && variable.MatchString(text) {
		return replacement{}, r.err
	}
	replaced, err := r.providers.replace(text)
	r.total += len(replaced.text)
	switch {
	case err != nil:
		return replacement{}, err
	case r.total > maxRunTimeBytes:
		return replacement{}, fmt.Errorf("the values of all references are longer than %d bytes", maxRunTimeBytes)
	case replaced.missing != "":
		return replacement{}, fmt.Errorf("%s is not replaced: %s", replaced.missing, whyUnreplaced(r.static, replaced.missing))
	}
	if err := placeholderIn(r.static, name, replaced.text); err != nil {
		return replacement{}, err
	}
	if _, err := k.Parse(replaced.text); err != nil && len(replaced.values) > 0 {
		return replacement{}, fmt.Errorf("the provider's value is not a valid %s", doc(k))
	}
	return replaced, nil
}

// An Unresolved is a setting that was made at run time, and whose reference cannot be resolved on this node.
type Unresolved struct {
	Key     string
	Source  Source
	Cause   error // for the node's log only: it tells which files there are
	InForce bool  // the setting keeps the value that it had before
}

// Unresolved returns the settings whose references could not be resolved by the last update.
func (v *Values) Unresolved() []Unresolved {
	var list []Unresolved
	for _, source := range runTimeSources {
		for _, name := range sortedKeys(v.references[source]) {
			if r := v.references[source][name]; r.err != nil {
				list = append(list, Unresolved{Key: name, Source: source, Cause: r.err, InForce: r.inForce})
			}
		}
	}
	return list
}

// Redact replaces, in a message for a client, the values of references by the references. Messages name paths, URLs and the
// elements of lists, and so could show what any file of this node has.
func (v *Values) Redact(message string) string {
	const shortest = 4 // shorter parts are in many words
	var parts [][2]string
	for _, source := range runTimeSources {
		for _, r := range v.references[source] {
			for written, value := range r.values {
				for _, part := range append(strings.FieldsFunc(value, endsPart), value) {
					if len(part) >= shortest {
						parts = append(parts, [2]string{part, written})
					}
				}
			}
		}
	}
	parts = slices.DeleteFunc(parts, func(p [2]string) bool { return !strings.Contains(message, p[0]) })
	slices.SortFunc(parts, func(a, b [2]string) int { return cmp.Compare(len(b[0]), len(a[0])) })
	var pairs []string
	for _, p := range parts {
		pairs = append(pairs, p[0], p[1])
	}
	return strings.NewReplacer(pairs...).Replace(message)
}

func endsPart(r rune) bool { return r <= ' ' || strings.ContainsRune(`,"\`, r) }
