package jsonschema

import "gregor/internal/registry/jsontree"

// kind is the type of check that a node performs. Do not reorder the constants. The subschemas of
// an allOf, anyOf or oneOf are numbered in this order, and the REST API uses these numbers in the
// paths of tagged fields.
type kind uint8

const (
	kindArray kind = iota
	kindBoolean
	kindAllOf
	kindAnyOf
	kindOneOf
	kindConditional
	kindConst
	kindAnything
	kindEnum
	kindNothing
	kindNot
	kindNull
	kindNumber
	kindObject
	kindRef
	kindString
)

func (k kind) String() string {
	return [...]string{
		"array", "boolean", "allOf", "anyOf", "oneOf", "if", "const", "anything",
		"enum", "nothing", "not", "null", "number", "object", "$ref", "string",
	}[k]
}

func (k kind) isCombined() bool { return k == kindAllOf || k == kindAnyOf || k == kindOneOf }

// maxNesting limits recursion through the node graph, which references can make much deeper than
// the schema text.
const maxNesting = 10_000

// node is a compiled schema that performs one kind of check. A schema with keywords of several
// kinds becomes an implicit allOf, and a list of types becomes an implicit anyOf. Confluent's
// compatibility results depend on this structure: it treats {"type":"string","enum":["a"]} as two
// subschemas.
type node struct {
	kind  kind
	draft draft
	// typed is true if the schema declares its type, and so refuses values of other types. For
	// {"minimum":1} it is false.
	typed      bool
	implicit   bool
	hasDefault bool
	// steps is the cost, in steps of a schema.Budget, of iterating over this node's names and
	// values.
	steps int
	// source is the schema's JSON. If one schema object is compiled to several nodes, they all
	// share it.
	source *jsontree.Value

	// parts are the subschemas that apply to the same value as this node: the members of a
	// combination, the operand of "not", the schemas of "if", "then" and "else", or the target of a
	// $ref. A $ref has no parts if it leads only to itself, or if its target is missing in a stored
	// schema.
	parts  []*node
	values table[*jsontree.Value] // the values of const or enum, keyed by their canonical text
	size   sizeLimits             // the limits on the length of a string, array or object

	pattern *pattern
	format  *stringFormat
	number  *numberRules
	array   *arrayRules
	object  *objectRules

	// A schema object with several kinds of keywords is compiled to a parent node with one child
	// per kind. These two keywords are set only on the parent, because they depend on the results
	// of all children.
	unevaluatedItems, unevaluatedProperties *node
}

// resolved returns the target of n if n is a linked $ref, and otherwise n.
func (n *node) resolved() *node {
	if n.kind == kindRef && len(n.parts) > 0 {
		return n.parts[0]
	}
	return n
}

func (n *node) is(k kind) bool { return n != nil && n.kind == k }

func (n *node) hasKindOf(other *node) bool { return n.kind == other.kind }

func (n *node) isImplicitAllOf() bool { return n.implicit && n.kind == kindAllOf }

// restricts reports whether the subschema n is present and is not the literal true.
func (n *node) restricts() bool {
	return n != nil && !(n.source.Is(jsontree.Bool) && n.source.Bool)
}

// String describes the node for messages, such as "string or null".
func (n *node) String() string {
	switch {
	case n.kind == kindNumber && n.number.integer:
		return "integer"
	case n.implicit && len(n.parts) > 0:
		separator := " or "
		if n.kind == kindAllOf {
			separator = " with "
		}
		text := n.parts[0].String()
		for _, part := range n.parts[1:] {
			text += separator + part.String()
		}
		return text
	}
	return n.kind.String()
}

// sizeLimits contains a pair of limits such as minLength and maxLength. An absent limit is nil.
type sizeLimits struct{ min, max *int }

type numberRules struct {
	integer    bool
	bounds     []bound
	multipleOf *decimal
}

type bound struct {
	keyword string
	value   *decimal
	outside int // -1 for a lower bound, and 1 for an upper bound
	// exclusive is true if a number equal to the bound is rejected. In JSON Schema draft 4, this
	// can also apply to "minimum" and "maximum".
	exclusive bool
}

type arrayRules struct {
	items *node // the schema for all items; nil if there is a tuple
	// tuple has one schema for each of the array's leading items. If it is nil, rest.additional is
	// ignored.
	tuple     []*node
	unique    bool
	contains  *node
	contained sizeLimits
	rest
}

type objectRules struct {
	properties       table[*node]
	patterns         table[patternProperty]
	required         nameSet
	dependentNames   table[nameSet]
	dependentSchemas table[*node]
	propertyNames    *node
	rest
}

type patternProperty struct {
	pattern *pattern
	schema  *node
}

// rest contains the rules for the items or properties that a schema does not list. At most one of
// additional and unevaluated is set.
type rest struct {
	additional, unevaluated *node
	whole                   *node // the top node of the schema object that contains these keywords
}

// table is a map that iterates in insertion order, so that messages and costs are the same on every
// broker.
type table[T any] struct {
	names  []string
	byName map[string]T
}

type nameSet = table[struct{}]

func (t *table[T]) add(name string, value T) {
	if t.byName == nil {
		t.byName = map[string]T{}
	}
	if !t.has(name) {
		t.names = append(t.names, name)
	}
	t.byName[name] = value
}

func (t table[T]) has(name string) bool {
	_, ok := t.byName[name]
	return ok
}

func (t table[T]) all(yield func(string, T) bool) {
	for _, name := range t.names {
		if !yield(name, t.byName[name]) {
			return
		}
	}
}

// firstNotIn returns the first name in t that is missing from other.
func (t table[T]) firstNotIn(other table[T]) (name string, found bool) {
	for _, name := range t.names {
		if !other.has(name) {
			return name, true
		}
	}
	return "", false
}

func (t table[T]) steps() int {
	steps := 0
	for _, name := range t.names {
		steps += 2 * lookupSteps(name)
	}
	return steps
}

func lookupSteps(key string) int { return 1 + len(key)/64 }
