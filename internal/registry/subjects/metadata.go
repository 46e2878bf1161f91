package subjects

import (
	"cmp"
	"maps"
	"slices"
	"unicode/utf16"
)

// Metadata is what users say about a schema. Its methods accept nil, which is not the same as empty metadata.
type Metadata struct {
	Tags       map[string][]string `json:"tags,omitempty"`
	Properties map[string]string   `json:"properties,omitempty"`
	Sensitive  []string            `json:"sensitive,omitempty"`
}

// Tidy sorts the sets, and makes what is empty nil.
func (m *Metadata) Tidy() {
	if m == nil {
		return
	}
	for path, tags := range m.Tags {
		m.Tags[path] = sortedSet(tags)
	}
	m.Tags = nilIfEmpty(m.Tags)
	m.Properties = nilIfEmpty(m.Properties)
	m.Sensitive = sortedSet(m.Sensitive)
}

// Property returns one property.
func (m *Metadata) Property(name string) (value string, ok bool) {
	if m != nil {
		value, ok = m.Properties[name]
	}
	return value, ok
}

// EqualButFor compares all but one property, and takes nil for empty.
func (m *Metadata) EqualButFor(property string, other *Metadata) bool {
	var empty Metadata
	a, b := cmp.Or(m, &empty), cmp.Or(other, &empty)
	return a.propertiesAreIn(b, property) && b.propertiesAreIn(a, property) &&
		slices.Equal(a.Sensitive, b.Sensitive) && maps.EqualFunc(a.Tags, b.Tags, slices.Equal)
}

func (m *Metadata) propertiesAreIn(other *Metadata, except string) bool {
	for name, value := range m.Properties {
		if found, ok := other.Properties[name]; name != except && (!ok || found != value) {
			return false
		}
	}
	return true
}

// Merge returns the union. Where both have a key, over wins.
func (m *Metadata) Merge(over *Metadata) *Metadata {
	if m == nil || over == nil {
		return cmp.Or(m, over)
	}
	return &Metadata{
		Tags:       union(m.Tags, over.Tags),
		Properties: union(m.Properties, over.Properties),
		Sensitive:  sortedSet(slices.Concat(m.Sensitive, over.Sensitive)),
	}
}

// isEncrypted reports whether Confluent's registry has encrypted the sensitive properties. They cannot be compared then.
func (m *Metadata) isEncrypted() bool {
	_, ok := m.Property("__enc__")
	return ok
}

func (m *Metadata) appendIdentity(b []byte) []byte {
	for _, path := range slices.SortedFunc(maps.Keys(m.Tags), compareAsJava) {
		b = appendAll(append(b, path...), m.Tags[path]...)
	}
	return appendAll(appendPairs(b, m.Properties), m.Sensitive...)
}

func appendPairs(b []byte, pairs map[string]string) []byte {
	for _, key := range slices.SortedFunc(maps.Keys(pairs), compareAsJava) {
		b = appendAll(b, key, pairs[key])
	}
	return b
}

func compareAsJava(a, b string) int {
	return slices.Compare(utf16.Encode([]rune(a)), utf16.Encode([]rune(b)))
}

func sortedSet(items []string) []string {
	return slices.Compact(slices.SortedFunc(slices.Values(items), compareAsJava))
}

func union[V any](under, over map[string]V) map[string]V {
	both := map[string]V{}
	maps.Copy(both, under)
	maps.Copy(both, over)
	return nilIfEmpty(both)
}

func nilIfEmpty[V any](m map[string]V) map[string]V {
	if len(m) == 0 {
		return nil
	}
	return m
}
