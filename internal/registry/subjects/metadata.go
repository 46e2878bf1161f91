package subjects

import (
	"cmp"
	"maps"
	"slices"

	"gregor/internal/registry/jsontree"
)

// Metadata contains the tags and properties that users attach to a schema. Its exported methods
// accept a nil receiver. The GUID of a schema depends on its metadata, and differs between nil and
// empty metadata.
type Metadata struct {
	Tags       map[string][]string `json:"tags,omitempty"`
	Properties map[string]string   `json:"properties,omitempty"`
	Sensitive  []string            `json:"sensitive,omitempty"`
}

// Tidy converts m to canonical form: it sorts and deduplicates the lists, and replaces empty
// collections with nil.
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

// Property returns the value of a property, and whether it is set.
func (m *Metadata) Property(name string) (value string, ok bool) {
	if m != nil {
		value, ok = m.Properties[name]
	}
	return value, ok
}

// EqualButFor reports whether m and other are equal except for the given property. It treats nil as
// empty metadata.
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

// Merge returns the union of m and the argument. If both contain a key, the argument's value wins.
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

// isEncrypted reports whether Confluent's registry has encrypted the sensitive properties.
// Encrypted metadata cannot be compared with the metadata in a request.
func (m *Metadata) isEncrypted() bool {
	_, ok := m.Property("__enc__")
	return ok
}

func (m *Metadata) appendIdentity(b []byte) []byte {
	for _, path := range slices.SortedFunc(maps.Keys(m.Tags), jsontree.CompareKeys) {
		b = appendAll(append(b, path...), m.Tags[path]...)
	}
	return appendAll(appendPairs(b, m.Properties), m.Sensitive...)
}

func appendPairs(b []byte, pairs map[string]string) []byte {
	for _, key := range slices.SortedFunc(maps.Keys(pairs), jsontree.CompareKeys) {
		b = appendAll(b, key, pairs[key])
	}
	return b
}

func sortedSet(items []string) []string {
	return slices.Compact(slices.SortedFunc(slices.Values(items), jsontree.CompareKeys))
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
