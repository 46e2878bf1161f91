package avro

import (
	"slices"
	"strings"
	"unicode"

	"gregor/internal/registry/jsontree"
)

// comparable returns a copy of n without the differences that do not matter when comparing schemas:
// it sorts the aliases, and turns the Avro type "error" into "record". The properties are sorted
// later, during printing.
func (n *node) comparable() *node {
	same := *n
	same.isError = false
	same.aliases = slices.SortedFunc(slices.Values(n.aliases), compareNames)
	return &same
}

func (f *field) comparable() *field {
	same := *f
	same.aliases = slices.SortedFunc(slices.Values(f.aliases), jsontree.CompareKeys)
	return &same
}

// normalized returns a shallow copy of n with normalized attributes. The printer normalizes the
// nested types and fields when it reaches them.
func (n *node) normalized() *node {
	normal := n.comparable()
	if n.doc != nil && n.doc.Text == "" {
		normal.doc = nil
	}
	normal.properties = newObject()
	for _, key := range n.leadingProperties() {
		normal.properties.Set(key, n.properties.Get(key))
	}
	setAll(normal.properties, normalValue(nil, n.properties))
	return normal
}

func (f *field) normalized() *field {
	normal := f.comparable()
	normal.properties = normalValue(nil, f.properties)
	normal.defaultValue = normalValue(f.typ, f.defaultValue)
	if f.losesDefault() {
		normal.defaultValue = nil
	}
	return normal
}

func compareNames(a, b name) int {
	if a.space == b.space {
		return strings.Compare(a.simple, b.simple)
	}
	return strings.Compare(a.String(), b.String())
}

// losesDefault reports whether Confluent's normalization drops the field's default. That happens to
// a string or number that does not match the first branch of a union. The default must be dropped
// here too, or lookups would not find normalized schemas that were migrated from Confluent's
// registry.
func (f *field) losesDefault() bool {
	v := f.defaultValue
	if !v.Is(jsontree.String) && !v.Is(jsontree.Number) {
		return false
	}
	k := f.typ.firstBranch().kind
	return !k.accepts(v.Kind) || k.isNumber() && !k.isFloating() && !v.IsInteger()
}

// firstBranch returns the first branch of a union, or n itself if n has no branches.
func (n *node) firstBranch() *node {
	if n == nil || len(n.branches) == 0 {
		return n
	}
	return n.branches[0]
}

// normalValue returns v with sorted object keys, and with numbers and bytes in the canonical form
// for typ. Both arguments may be nil.
func normalValue(typ *node, v *jsontree.Value) *jsontree.Value {
	typ = typ.firstBranch()
	switch {
	case v.Is(jsontree.Array):
		return arrayOf(v.Items, func(item *jsontree.Value) *jsontree.Value { return normalValue(typ.inner(""), item) })
	case v.Is(jsontree.Object):
		object := newObject()
		for _, m := range jsontree.Sorted(v.Members) {
			object.Set(m.Key, normalValue(typ.inner(m.Key), m.Value))
		}
		return object
	case v == nil || typ == nil || !typ.kind.accepts(v.Kind):
		return v
	case typ.kind == kindDouble:
		return newFloat(v.Float(), 64)
	case typ.kind == kindFloat:
		return newFloat(float64(float32(v.Float())), 32)
	case typ.kind == kindBytes || typ.kind == kindFixed:
		return jsontree.NewString(strings.Map(toLatin1, v.Text))
	}
	return v
}

// inner returns the type of the record field named key, or the element type of an array or map, or
// nil.
func (n *node) inner(key string) *node {
	switch {
	case n == nil:
		return nil
	case n.kind == kindRecord && n.field(key) != nil:
		return n.field(key).typ
	}
	return n.element
}

func toLatin1(r rune) rune {
	if r > unicode.MaxLatin1 {
		return '?'
	}
	return r
}

// leadingProperties returns the names of the properties that come first in a normalized schema:
// "logicalType" and its parameters. It returns nil unless n has a logical type that Avro's Java
// library accepts.
func (n *node) leadingProperties() []string {
	logical := optionalString(n.properties, "logicalType")
	if logical == nil || n.namesJavaClass() || !n.allowsLogicalType(logical.Text) {
		return nil
	}
	if logical.Text != "decimal" {
		return []string{"logicalType"}
	}
	if scale, _ := n.properties.Get("scale").Int(32); scale == 0 {
		return []string{"logicalType", "precision"}
	}
	return []string{"logicalType", "precision", "scale"}
}

func (n *node) namesJavaClass() bool {
	for _, key := range [...]string{"avro.java.string", "java-class", "java-key-class", "java-element-class"} {
		if optionalString(n.properties, key) != nil {
			return true
		}
	}
	return false
}
