package subjects

import (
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

// Without returns a copy that lacks a property. It is never nil.
func (m *Metadata) Without(name string) *Metadata {
	if m == nil {
		return &Metadata{}
	}
	properties := maps.Clone(m.Properties)
	delete(properties, name)
	return &Metadata{Tags: m.Tags, Properties: nilIfEmpty(properties), Sensitive: m.Sensitive}
}

// Merge returns the union. Where both have a key, over wins.
func (m *Metadata) Merge(over *Metadata) *Metadata {
	switch {
	case m == nil:
		return over
	case over == nil:
		return m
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
