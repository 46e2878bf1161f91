package jsonschema

import (
	"cmp"
	"fmt"
	"slices"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

// The size of a parsed schema is limited, and is measured in units called parts (see schema.Meter).
// Each JSON value and each node costs one part. These constants give the extra cost of a table of
// properties or enum values, and of the JSON text of each enum value.
const (
	partsPerTable         = 2
	canonicalBytesPerPart = 16
)

// compiler builds the node graph for a schema and its imports. After an error it continues as if
// the invalid keyword were absent.
type compiler struct {
	index
	stored bool
	// budget limits the work of parsing patterns and URIs, which can be large even for a short
	// schema.
	budget   *schema.Budget
	meter    *schema.Meter
	nodes    map[*jsontree.Value]*node
	patterns map[string]*pattern
	refs     []reference
	err      error // the first error
}

func newCompiler(stored bool, meter *schema.Meter) *compiler {
	return &compiler{
		index:    index{resources: map[string]*resource{}, around: map[*jsontree.Value]*resource{}},
		stored:   stored,
		meter:    meter,
		budget:   schema.NewBudget(),
		nodes:    map[*jsontree.Value]*node{},
		patterns: map[string]*pattern{},
	}
}

func compile(tree *jsontree.Value, source schema.Source) (*node, error) {
	c := newCompiler(source.Stored, source.Meter)
	defer c.meter.AddSpent(c.budget)
	if err := c.addDocuments(tree, source.Imports); err != nil {
		return nil, err
	}
	root := c.node(tree, c.documents[0].draft)
	c.link()
	if err := c.meter.Err(); err != nil {
		return nil, err
	}
	// Reject a new schema that takes too much work to compile. Accept one that is already
	// registered, although some of its patterns and URIs then stay unparsed and cannot be used.
	if c.budget.Err() != nil && !c.stored {
		return nil, fmt.Errorf("%w: its patterns and addresses cost too much to read; use fewer or shorter ones", schema.ErrTooLarge)
	}
	return root, c.err
}

// fail records a compile error about the given JSON value, unless there is an earlier error. It
// ignores errors in a schema that is already registered.
func (c *compiler) fail(at *jsontree.Value, format string, args ...any) {
	if c.err != nil || c.stored {
		return
	}
	for _, d := range c.documents {
		if path, ok := pathTo(at, d.root); ok {
			c.err = fmt.Errorf("%s%s %s", d.name, pointer(path), fmt.Sprintf(format, args...))
		}
	}
}

// node compiles a subschema, or returns its existing node. It does not follow references, so the
// recursion is bounded by the depth of the text.
func (c *compiler) node(v *jsontree.Value, d draft) *node {
	if n := c.nodes[v]; n != nil {
		return n
	}
	n := &node{kind: kindAnything, source: v}
	switch {
	case !c.meter.Add(1):
		return n
	case !isSchema(v):
		c.fail(v, "must be a schema (an object or a boolean), but is %s", v.Kind)
	case v.Kind == jsontree.Object:
		n = keywords{c, v, d}.whole()
	case !v.Bool:
		n.kind = kindNothing
	}
	c.nodes[v] = n
	return n
}

func (k keywords) newNode(of kind, parts ...*node) *node {
	return &node{kind: of, draft: k.draft, source: k.source, parts: parts, steps: len(parts)}
}

func (k keywords) whole() *node {
	k.checkAnnotations()
	refs := k.references()
	if len(refs) > 0 && k.draft < draft2020 {
		// Up to draft 7, all keywords next to a $ref are ignored.
		return refs[0]
	}
	for _, definition := range k.members("$defs") {
		k.node(definition.Value, k.draft)
	}
	n := k.join(slices.Concat(k.types(), k.enumerations(), refs, k.applicators()))
	n.unevaluatedItems = k.schema("unevaluatedItems")
	n.unevaluatedProperties = k.schema("unevaluatedProperties")
	setWhole(n, n)

	// Confluent's registry ignores a default next to a $ref, and from draft 2019-09 on also a
	// default of null.
	value := k.get("default")
	n.hasDefault = value != nil && n.kind != kindRef && (k.draft < draft2020 || value.Kind != jsontree.Null)
	return n
}

func (k keywords) join(parts []*node) *node {
	switch len(parts) {
	case 0:
		return k.newNode(kindAnything)
	case 1:
		return parts[0]
	}
	k.meter.Add(len(parts))
	n := k.newNode(kindAllOf, parts...)
	n.implicit = true
	return n
}

func setWhole(n, whole *node) {
	switch {
	case n.kind == kindArray:
		n.array.whole = whole
	case n.kind == kindObject:
		n.object.whole = whole
	case n.implicit:
		for _, part := range n.parts {
			setWhole(part, whole)
		}
	}
}

func (k keywords) checkAnnotations() {
	for _, keyword := range []string{"$schema", k.draft.idKeyword(), "title", "description", "format"} {
		k.ofKind(keyword, jsontree.String)
	}
	for _, keyword := range []string{"readOnly", "writeOnly", "deprecated"} {
		k.ofKind(keyword, jsontree.Bool)
	}
}

func (k keywords) references() []*node {
	var nodes []*node
	for _, keyword := range []string{"$ref", "$dynamicRef", "$recursiveRef"} {
		if address := k.ofKind(keyword, jsontree.String); address != nil {
			n := k.newNode(kindRef)
			n.steps = lookupSteps(address.Text)
			k.refs = append(k.refs, reference{n, keyword, address})
			nodes = append(nodes, n)
		}
	}
	return nodes
}

func (k keywords) enumerations() []*node {
	var nodes []*node
	if value := k.get("const"); value != nil {
		nodes = append(nodes, k.enumeration(kindConst, value))
	}
	if values := k.ofKind("enum", jsontree.Array); values != nil {
		nodes = append(nodes, k.enumeration(kindEnum, values.Items...))
	}
	return nodes
}

func (k keywords) enumeration(of kind, values ...*jsontree.Value) *node {
	n := k.newNode(of)
	k.meter.Add(partsPerTable)
	for _, value := range values {
		// Each constant is stored as canonical JSON text. Count this text against the schema's size
		// limit, because the total can be much larger than the input. For example, $refs can point
		// to every nesting level of one deep constant. Each level then becomes a schema, and stores
		// its own copy of all deeper levels.
		text := canonical(value)
		k.meter.Add(len(text) / canonicalBytesPerPart)
		n.values.add(text, value)
	}
	n.steps = n.values.steps()
	return n
}

func (k keywords) applicators() []*node {
	var nodes []*node
	for _, of := range []kind{kindAllOf, kindAnyOf, kindOneOf} {
		if parts := k.schemas(of.String()); parts != nil {
			nodes = append(nodes, k.newNode(of, parts...))
		}
	}
	if operand := k.schema("not"); operand != nil {
		nodes = append(nodes, k.newNode(kindNot, operand))
	}
	then := k.schema("then")
	otherwise := k.schema("else")
	if condition := k.schema("if"); condition != nil {
		anything := &node{kind: kindAnything}
		nodes = append(nodes, k.newNode(kindConditional, condition, cmp.Or(then, anything), cmp.Or(otherwise, anything)))
	}
	return nodes
}
