package jsonschema

import (
	"fmt"
	"slices"

	"gregor/internal/registry/schema"
)

// A reader covers a writer if it accepts every document that the writer accepts. The rules prove that keyword by keyword. They prove no
// more than Confluent does, so that a subject can move between the two registries: {"enum":[1,2]} does not cover {"const":1}. Where
// Confluent overlooks a keyword (if, contains, patternProperties, propertyNames, an added type, an unlisted required name), they say no.
//
// In all rules, r is the reader and w is the writer.

// policy says which changes pass although the reader may refuse a document.
type policy uint8

const (
	// exact lets none pass. It holds wherever a match can make a document invalid, such as below not.
	exact policy = iota
	// strict is Confluent's default. A property with a default may become required, the branches of a oneOf are assumed not to overlap,
	// and a value whose connect.type is bytes may change its type.
	strict
	// lenient also assumes that writers send only the properties that they list, and that readers ignore the others.
	lenient
)

type question struct {
	r, w   *node
	policy policy
}

type answer struct {
	covers  bool
	open    bool  // the question is being checked
	assumed bool  // it was asked again meanwhile
	level   int32 // the depth in the document at which it was asked
}

// questionSteps is the cost of a new question. It also limits the answers in memory to half a million.
const questionSteps = 20

type comparer struct {
	schema.Comparison
	answers   map[question]answer
	proven    []question // in the order of their proofs
	distinct  map[*node][]int
	nesting   int
	explained map[question]bool
	path      []string
	sentences []string

	anything, anyString *node // for keywords that a schema lacks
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
	if !top.require(r, w) && len(c.sentences) == 0 {
		// In a cycle, each question may have left the explanation to the next.
		top.refuseType(r.resolved(), w.resolved())
	}
	if err := how.Budget.Err(); err != nil {
		return nil, err
	}
	return c.sentences, nil
}

// decide answers each question once.
//
// A question that comes up again during its own check is assumed to hold. That is an induction over the document if the check has
// entered a property or an item since. Otherwise a schema is a part of itself, and means nothing; it passes only beside its like.
// Assuming can only turn a no into a yes. So a no is final, and the proofs since an assumption are dropped if it was wrong.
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

// run applies the rules to a question: first for the verdict, and again for the sentences if a no matters.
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

// check is one run of the rules.
type check struct {
	*comparer
	policy     policy
	level      int32
	explaining bool
	failed     bool
}

// finished reports whether more rules would change nothing.
func (k *check) finished() bool {
	return k.Budget.Err() != nil || k.failed && (!k.explaining || len(k.sentences) == schema.MaxMessages)
}

func (k *check) covers(r, w *node) bool {
	return k.decide(question{r.resolved(), w.resolved(), k.policy}, k.level)
}

func (k *check) coversExactly(r, w *node) bool {
	return k.decide(question{r.resolved(), w.resolved(), exact}, k.level)
}

func (k *check) equivalent(a, b *node) bool { return k.coversExactly(a, b) && k.coversExactly(b, a) }

// require fails the check unless r covers w. Both are at the given path below the nodes that are being checked.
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

// refuse fails the check. The format continues "the new schema", and errorType is Confluent's constant.
func (k *check) refuse(errorType string, at []string, format string, args ...any) {
	k.failed = true
	if k.finished() {
		return
	}
	place := pointer(slices.Concat(k.path, at))
	k.sentences = append(k.sentences, fmt.Sprintf("%s: at %s, the %s schema %s.", errorType, place, k.Reader, fmt.Sprintf(format, args...)))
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

// isConnectBytes is true for Kafka Connect's decimals, which its converter has written both as strings and as numbers.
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
