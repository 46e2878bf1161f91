package jsonschema

import "gregor/internal/registry/jsontree"

// kind is what a node checks. The paths of tags number the parts of a combination in this order.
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

// maxNesting limits the recursion through a graph, whose references make it deeper than its text.
const maxNesting = 10_000

// node is one kind of check. A schema with keywords of several kinds is an implicit allOf, and a list of types is an implicit anyOf.
// Confluent's verdicts depend on this division: for it, {"type":"string","enum":["a"]} has two parts.
type node struct {
	kind       kind
	draft      draft
	typed      bool // values of other types are refused, as they are not by {"minimum":1}
	implicit   bool
	hasDefault bool
	steps      int             // what it costs to go through the names and values of this node
	source     *jsontree.Value // the parts of an implicit combination share it

	// parts apply to the same value as the node: the members of a combination, the operand of not, the three of if, then and else, or
	// the target of a $ref. A $ref has none if it leads only to itself, or if a stored schema lacks the target.
	parts  []*node
	values table[*jsontree.Value] // of const and enum, by canonical
	size   sizeLimits             // of a string, an array or an object

	pattern *pattern
	number  *numberRules
	array   *arrayRules
	object  *objectRules

	// Only the node of a whole schema has these, because they depend on all its parts.
	unevaluatedItems, unevaluatedProperties *node
}

// resolved returns the target if n is a $ref.
func (n *node) resolved() *node {
	if n.kind == kindRef && len(n.parts) > 0 {
		return n.parts[0]
	}
	return n
}

func (n *node) is(k kind) bool { return n != nil && n.kind == k }

func (n *node) hasKindOf(other *node) bool { return n.kind == other.kind }

func (n *node) isImplicitAllOf() bool { return n.implicit && n.kind == kindAllOf }

// restricts reports whether a keyword is present and is not true.
func (n *node) restricts() bool {
	return n != nil && !(n.source.Is(jsontree.Bool) && n.source.Bool)
}

// String names what the node is in a sentence.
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

// sizeLimits are nil where the schema has none.
type sizeLimits struct{ min, max *int }

type numberRules struct {
	integer    bool
	bounds     []bound
	multipleOf *decimal
}

type bound struct {
	keyword   string
	value     *decimal
	outside   int  // how a value beyond the bound compares with it: -1 or 1
	exclusive bool // in draft 4, minimum and maximum can be so too
}

type arrayRules struct {
	items     *node   // for all items, so only without a tuple
	tuple     []*node // nil: additional has no effect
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

// rest is about the items or properties that a schema does not list. It has at most one of additional and unevaluated.
type rest struct {
	additional, unevaluated *node
	whole                   *node // the schema that has these keywords
}

// table is a map that keeps the order of the text, so that sentences and costs are the same on every broker.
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

// firstNotIn returns a name that other lacks.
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
