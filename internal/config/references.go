package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A dynamic setting may contain a ${...} reference to a config provider that the properties file
// defines (KIP-421). The metadata stores the reference, and each node resolves it locally.
//
// Providers themselves cannot be defined dynamically. Otherwise a user who may alter settings could
// read any file or environment variable, by defining a provider without allowed.paths or
// allowlist.pattern.

// reference is the state of a dynamic setting that contains a ${...}.
type reference struct {
	written string
	replacement
	// inForce is set if the setting has a value. If err is also set, that value comes from an
	// earlier update.
	inForce bool
	// err is the reason why the latest update could not resolve the setting.
	err error
}

// references contains the dynamic settings of one Source that have a ${...}, by name.
type references map[string]reference

// resolver replaces the ${...} references during one update of the dynamic settings.
type resolver struct {
	static    map[string]string
	providers providers
	err       error // err, if set, makes every reference fail.
	total     int   // total is the size of all resolved values so far, in bytes.
}

func newResolver(static map[string]string, layers ...map[string]string) *resolver {
	r := &resolver{static: static}
	r.providers, r.err = providersOf(static, newProviderFiles(newRunTimeReader()))
	for _, props := range layers {
		for name, text := range props {
			// gregor configures config providers only from the properties file, but Apache Kafka
			// may have stored dynamic settings for one. Fail if they differ from the file, because
			// the dynamic settings may be the stricter ones.
			if IsProviderKey(name) && !repeatsProvider(static, name, text) {
				r.err = fmt.Errorf("%s was set at run time, and differs from the properties file; put it there, or delete it", name)
			}
		}
	}
	return r
}

// repeatsProvider reports whether a dynamic setting of a config provider merely repeats the
// properties file. Repeating must be allowed, because Kafka's manual tells users to send the
// provider's settings along with every dynamic value that contains a ${...} reference.
func repeatsProvider(static map[string]string, name, text string) bool {
	if name == providersKey {
		return !slices.ContainsFunc(splitList(text), func(p string) bool { return !slices.Contains(splitList(static[name]), p) })
	}
	have, ok := static[name]
	return ok && trim(have) == trim(text)
}

// resolve replaces the ${...} references in dynamic settings. It returns the settings that have a
// value, and the state of each reference.
//
// A setting that cannot be resolved keeps its previous value, because a secret's file may be
// missing for a moment. Without a previous value the setting is omitted, and the listeners that
// depend on it refuse connections (see [Values.Blocked]).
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
		return replacement{}, fmt.Errorf("the provider's value is not a valid %s", k.TypeInWords())
	}
	return replaced, nil
}

// Unresolved describes a dynamic setting whose ${...} reference cannot be resolved on this node.
type Unresolved struct {
	Key    string
	Source Source
	// Cause may be logged, but must not be sent to clients, because it reveals which files exist.
	Cause error
	// InForce is set if the reference was resolved earlier, and the setting keeps that value.
	InForce bool
}

// Unresolved returns the settings whose references could not be resolved.
func (v *Values) Unresolved() []Unresolved { return unresolvedIn(v.references) }

func unresolvedIn(bySource map[Source]references) []Unresolved {
	var list []Unresolved
	for _, source := range runTimeSources {
		for _, name := range sortedKeys(bySource[source]) {
			if r := bySource[source][name]; r.err != nil {
				list = append(list, Unresolved{Key: name, Source: source, Cause: r.err, InForce: r.inForce})
			}
		}
	}
	return list
}

// Redact prepares an error message for a client: it replaces each resolved value, or part of one,
// with the ${...} that it came from. Messages quote paths, URLs and list elements, so they could
// otherwise reveal the content of any file on this node.
func (v *Values) Redact(message string) string {
	const shortest = 4 // Shorter parts would also match inside ordinary words.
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
