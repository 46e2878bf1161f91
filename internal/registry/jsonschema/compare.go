package jsonschema

import (
	"fmt"
	"slices"

	"gregor/internal/registry/schema"
)

// A reader schema covers a writer schema if it accepts every document that the writer accepts. The
// rules in the compare files prove this keyword by keyword. They deliberately accept no more than
// Confluent's registry does, so that a subject can move between the two registries; for example,
// {"enum":[1,2]} does not cover {"const":1}. They are stricter where Confluent overlooks a breaking
// change: if, contains, patternProperties, propertyNames, an added type, and a required name that
// is not listed in properties.
//
// In all rules, r is the reader and w is the writer.

// policy selects which changes count as compatible even though the reader may refuse some of the
// writer's documents.
type policy uint8

const (
	// exact requires the reader to accept all documents of the writer.
	// It applies wherever matching a subschema can make a document
	// invalid, such as under "not".
	exact policy = iota
	// strict is Confluent's default. A property with a default may become required, the branches of
	// a oneOf are assumed not to overlap, and a value whose connect.type is bytes may change its
	// type.
	strict
	// lenient is like strict, but also assumes that writers send only the properties that they
	// list, and that readers ignore other properties.
	lenient
)

// question is one pair of schemas to compare: does the reader r accept every document that the
// writer w accepts, under the given policy?
type question struct {
	r, w   *node
	policy policy
}

// answer is the memoized result of comparing one pair of schemas.
type answer struct {
	covers  bool
	open    bool  // true while the pair is being compared
	assumed bool  // true if a cycle reached the pair again during its comparison
	level   int32 // the nesting depth in the document at which the pair was compared
}

// questionSteps is how much of the work limit, schema.MaxSteps, each new pair of subschemas uses
// up. It allows half a million pairs, which also bounds the memory for memoized results.
const questionSteps = 20

type comparer struct {
	schema.Comparison
	answers   map[question]answer
	proven    []question // the pairs found compatible, in the order in which they were decided
	distinct  map[*node][]int
	nesting   int
	explained map[question]bool
	path      []string
	messages  []string

	anything, anyString *node // the defaults for omitted subschemas
}

func (p *parsed) Incompatibilities(writer schema.Parsed, how schema.Comparison) ([]string, error) {
	c := &comparer{
		Comparison: how,
		answers:    map[question]answer{},
		distinct:   map[*node][]int{},
		explained:  map[question]bool{},
		anything:   &node{kind: kindAnything},
		anyString:  &node{kind: kindString, typed: true},
	}
	top := check{comparer: c, policy: strict, explaining: true}
	if how.Lenient {
		top.policy = lenient
	}
	r, w := p.root, writer.(*parsed).root
	if !top.require(r, w) && len(c.messages) == 0 {
		// The schemas are incompatible, but no message says why, so add a general one. This can
		// happen with recursive schemas, where every check in the cycle leaves the explanation to
		// the next.
		top.refuseType(r.resolved(), w.resolved())
	}
	if err := how.Budget.Err(); err != nil {
		return nil, err
	}
	return c.messages, nil
}

// decide reports whether the reader schema q.r accepts every document that the writer schema q.w
// accepts. It memoizes the result.
//
// With recursive schemas, decide can reach a pair that it is still comparing:
//   - If it got there through a property or an item, it assumes that the pair is compatible. That
//     is a valid induction over the depth of the document.
//   - Otherwise the schema contains itself directly, and is meaningless. The pair is then assumed
//     compatible only if both schemas have the same kind.
//
// If the pair turns out to be incompatible, the "compatible" results that were memoized during its
// comparison are discarded. "Incompatible" results stay, because an optimistic assumption cannot
// have caused them.
func (c *comparer) decide(q question, level int32) bool {
	if !c.Budget.Spend(1) {
		return false
	}
	a, known := c.answers[q]
	switch {
	case a.open:
		a.assumed = true
		c.answers[q] = a
		return level > a.level || q.r.kind == q.w.kind
	case known:
		return a.covers
	}
	before := len(c.proven)
	c.answers[q] = answer{open: true, level: level}
	covers := c.run(q, level, false)
	if covers {
		c.proven = append(c.proven, q)
	} else if c.answers[q].assumed {
		for _, doubtful := range c.proven[before:] {
			delete(c.answers, doubtful)
		}
		c.proven = c.proven[:before]
	}
	c.answers[q] = answer{covers: covers}
	return covers
}

// run applies the compatibility rules to one pair of schemas. It is called once to get the result,
// and again with explaining set if a negative result needs messages.
func (c *comparer) run(q question, level int32, explaining bool) bool {
	if c.nesting == maxNesting || !c.Budget.Spend(questionSteps+q.r.steps+q.w.steps) {
		return exhaust(c.Budget)
	}
	k := check{comparer: c, policy: q.policy, level: level, explaining: explaining}
	c.nesting++
	k.nodes(q.r, q.w)
	c.nesting--
	return !k.failed
}

// check is the state of applying the compatibility rules to one pair of nodes.
type check struct {
	*comparer
	policy     policy
	level      int32
	explaining bool
	failed     bool
}

// finished reports whether the check can stop early, because the budget is exhausted, or the check
// has failed and needs no further messages.
func (k *check) finished() bool {
	return k.Budget.Err() != nil || k.failed && (!k.explaining || len(k.messages) == schema.MaxMessages)
}

func (k *check) covers(r, w *node) bool {
	return k.decide(question{r.resolved(), w.resolved(), k.policy}, k.level)
}

func (k *check) coversExactly(r, w *node) bool {
	return k.decide(question{r.resolved(), w.resolved(), exact}, k.level)
}

func (k *check) equivalent(a, b *node) bool { return k.coversExactly(a, b) && k.coversExactly(b, a) }

// require fails the check unless the reader schema r accepts every document that the writer schema
// w accepts. The remaining arguments are the relative path of these subschemas, for error messages.
func (k *check) require(r, w *node, at ...string) bool {
	if k.finished() {
		return false
	}
	if k.covers(r, w) {
		return true
	}
	k.failed = true
	q := question{r.resolved(), w.resolved(), k.policy}
	if k.explaining && !k.explained[q] {
		k.explained[q] = true
		k.path = append(k.path, at...)
		k.run(q, k.level, true)
		k.path = k.path[:len(k.path)-len(at)]
	}
	return false
}

// refuse fails the check with a message. format completes a sentence that begins with "the new
// schema" or "the old schema". errorType is the constant that Confluent's registry uses for this
// incompatibility.
func (k *check) refuse(errorType string, at []string, format string, args ...any) {
	k.failed = true
	if k.finished() {
		return
	}
	place := pointer(slices.Concat(k.path, at))
	k.messages = append(k.messages, fmt.Sprintf("%s: at %s, the %s schema %s.", errorType, place, k.Reader, fmt.Sprintf(format, args...)))
}

func at(path ...string) []string { return path }

func (k *check) refuseType(r, w *node) {
	k.refuse("TYPE_CHANGED", nil, "has %s where the %s one has %s", r, k.Writer, w)
}

func (k *check) nodes(r, w *node) {
	switch {
	case r.kind == kindAnything || w.kind == kindNothing:
	case r.kind.isCombined() && w.kind.isCombined():
		k.combinations(r, w)
	case r.kind == w.kind:
		k.sameKind(r, w)
	case k.policy != exact && isConnectBytes(r) && isConnectBytes(w):
	default:
		k.differentKinds(r, w)
	}
}

// isConnectBytes reports whether n has the connect.type "bytes", which Kafka Connect uses for
// decimals. Connect writes these as strings or as numbers, so their JSON type may change between
// versions of a schema.
func isConnectBytes(n *node) bool { return textOf(n.source, "connect.type") == "bytes" }

func (k *check) sameKind(r, w *node) {
	if r.typed && !w.typed {
		k.refuse("TYPE_NARROWED", nil, "has the type %s, but the %s one allows all types", r, k.Writer)
	}
	switch r.kind {
	case kindNumber:
		k.numbers(r.number, w.number)
	case kindString:
		k.strings(r, w)
	case kindConst, kindEnum:
		k.enumerations(r, w)
	case kindArray:
		k.arrays(r, w)
	case kindObject:
		k.objects(r, w)
	case kindConditional:
		k.conditionals(r, w)
	case kindNot:
		if !k.coversExactly(w.parts[0], r.parts[0]) {
			k.refuse("NOT_TYPE_EXTENDED", at("not"), "excludes more than the %s one", k.Writer)
		}
	case kindRef:
		if textOf(r.source, "$ref") != textOf(w.source, "$ref") {
			k.refuse("TYPE_CHANGED", at("$ref"), "has another reference than the %s one, and neither leads to a schema", k.Writer)
		}
	}
}
