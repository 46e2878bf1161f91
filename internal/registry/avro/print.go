package avro

import (
	"fmt"
	"strconv"

	"gregor/internal/base/lists"
	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

type form int

const (
	plainForm form = iota
	normalForm
	comparableForm
)

// printer writes a schema as Java's Schema.toString does: a named type is defined where it is first
// used.
type printer struct {
	form form
	// newProperties replaces the properties of some types and fields in the output. This lets
	// WithTags print changed tags without modifying the schema.
	newProperties map[*annotations]*jsontree.Value

	defined map[name]bool
	err     error
}

// newPrinter returns a single-use printer. The given types count as already defined, so only their
// names are printed.
func newPrinter(known []*node) *printer {
	p := &printer{defined: map[name]bool{}}
	for _, n := range known {
		if n.kind.isNamed() {
			p.defined[n.name] = true
		}
	}
	return p
}

func (p *printer) text(root *node) (string, error) {
	tree := p.anyType(root, "", 0)
	if depthOf(tree) > schema.MaxDepth {
		return "", fmt.Errorf("with each type defined where it is first used, the schema is nested more than %d deep", schema.MaxDepth)
	}
	return tree.Print(jsontree.Style{SortKeys: p.form == comparableForm}), p.err
}

// anyType converts a type at the given nesting depth to JSON. Beyond schema.MaxDepth it returns an
// empty object, and printer.text later reports the error.
func (p *printer) anyType(n *node, space string, depth int) *jsontree.Value {
	switch {
	case depth > schema.MaxDepth:
		return newObject()
	case n.kind.isPrimitive() && n.properties == nil:
		return jsontree.NewString(n.kind.String())
	case n.kind.isNamed() && p.defined[n.name]:
		return p.reference(n.name, space)
	case n.kind == kindUnion:
		return arrayOf(n.branches, func(branch *node) *jsontree.Value { return p.anyType(branch, space, depth+1) })
	}
	switch p.form {
	case normalForm:
		n = n.normalized()
	case comparableForm:
		n = n.comparable()
	}
	object := newObject()
	object.Set("type", jsontree.NewString(n.kind.String()))
	if n.kind.isNamed() {
		p.define(object, n, space, depth+1)
	} else if n.element != nil {
		object.Set(n.kind.elementKey(), p.anyType(n.element, space, depth+1))
	}
	setAll(object, p.properties(&n.annotations))
	var aliases []string
	for _, alias := range n.aliases {
		aliases = append(aliases, alias.relativeTo(n.name.space))
	}
	setAliases(object, lists.Distinct(aliases))
	return object
}

func (p *printer) reference(to name, space string) *jsontree.Value {
	text := to.relativeTo(space)
	if other := nameIn(space, text); other != to && p.defined[other] {
		p.err = fmt.Errorf("the type %q is used where its name means %q; give it a namespace", to, other)
	}
	return jsontree.NewString(text)
}

func (p *printer) define(object *jsontree.Value, n *node, space string, depth int) {
	p.defined[n.name] = true
	if n.isError {
		object.Set("type", jsontree.NewString("error"))
	}
	object.Set("name", jsontree.NewString(n.name.simple))
	if n.name.space != space {
		object.Set("namespace", jsontree.NewString(n.name.space))
	}
	setIfPresent(object, "doc", n.doc)
	switch n.kind {
	case kindRecord:
		object.Set("fields", arrayOf(n.fields, func(f *field) *jsontree.Value { return p.field(f, n.name.space, depth) }))
	case kindEnum:
		object.Set("symbols", jsontree.NewStrings(n.symbols))
		setIfPresent(object, "default", n.defaultSymbol)
	case kindFixed:
		object.Set("size", &jsontree.Value{Kind: jsontree.Number, Text: strconv.Itoa(n.size)})
	}
}

func (p *printer) field(f *field, space string, depth int) *jsontree.Value {
	switch p.form {
	case normalForm:
		f = f.normalized()
	case comparableForm:
		f = f.comparable()
	}
	object := newObject()
	object.Set("name", jsontree.NewString(f.name))
	object.Set("type", p.anyType(f.typ, space, depth))
	setIfPresent(object, "doc", f.doc)
	setIfPresent(object, "default", f.defaultValue)
	if f.order != "" {
		object.Set("order", jsontree.NewString(f.order))
	}
	setAliases(object, f.aliases)
	setAll(object, p.properties(&f.annotations))
	return object
}

func (p *printer) properties(a *annotations) *jsontree.Value {
	if properties, ok := p.newProperties[a]; ok {
		return properties
	}
	return a.properties
}

func newObject() *jsontree.Value { return &jsontree.Value{Kind: jsontree.Object} }

func arrayOf[T any](items []T, convert func(T) *jsontree.Value) *jsontree.Value {
	array := &jsontree.Value{Kind: jsontree.Array, Items: make([]*jsontree.Value, len(items))}
	for i, item := range items {
		array.Items[i] = convert(item)
	}
	return array
}

func setIfPresent(object *jsontree.Value, key string, v *jsontree.Value) {
	if v != nil {
		object.Set(key, v)
	}
}

func setAliases(object *jsontree.Value, aliases []string) {
	if len(aliases) > 0 {
		object.Set("aliases", jsontree.NewStrings(aliases))
	}
}

func setAll(object, properties *jsontree.Value) {
	if properties == nil {
		return
	}
	for _, m := range properties.Members {
		object.Set(m.Key, m.Value)
	}
}

func depthOf(v *jsontree.Value) int {
	if v.Kind != jsontree.Array && v.Kind != jsontree.Object {
		return 0
	}
	deepest := 0
	for _, item := range v.Items {
		deepest = max(deepest, depthOf(item))
	}
	for _, m := range v.Members {
		deepest = max(deepest, depthOf(m.Value))
	}
	return 1 + deepest
}
