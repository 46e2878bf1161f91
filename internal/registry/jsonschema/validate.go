package jsonschema

import (
	"fmt"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

// validator validates one JSON document against a schema.
type validator struct {
	budget  *schema.Budget
	nesting int
	// evaluated lists the properties or items of the current value that some subschema has accepted
	// so far.
	evaluated []*jsontree.Value
	// undecided is set if the validation had to be aborted. Unlike an ordinary mismatch, an
	// enclosing "not" or "anyOf" cannot turn it into a success.
	undecided *mismatch
}

// mismatch describes a validation failure. Its message is formatted lazily, because most mismatches
// occur in alternatives that do not affect the result.
type mismatch struct {
	at     *jsontree.Value
	format string
	args   []any
}

func mismatchAt(v *jsontree.Value, format string, args ...any) *mismatch {
	return &mismatch{v, format, args}
}

func validate(root *node, document *jsontree.Value) error {
	v := validator{budget: schema.NewBudget()}
	m := v.check(root, document)
	switch {
	case v.undecided != nil:
		return fmt.Errorf("the document cannot be checked against the schema: %s", v.undecided.in(document))
	case m != nil:
		return fmt.Errorf("the document does not fit the schema: %s", m.in(document))
	}
	return nil
}

func (m *mismatch) in(document *jsontree.Value) string {
	path, _ := pathTo(m.at, document)
	return "the value at " + pointer(path) + " " + fmt.Sprintf(m.format, m.args...)
}

func (v *validator) giveUp(at *jsontree.Value, format string, args ...any) *mismatch {
	if v.undecided == nil {
		v.undecided = mismatchAt(at, format, args...)
	}
	return v.undecided
}

// proceed deducts one step from the work budget, and reports whether the validation may continue.
// It is called before and after each subschema, so other code can spend the budget without checking
// whether it is exhausted.
func (v *validator) proceed(at *jsontree.Value) bool {
	if !v.budget.Spend(1) {
		v.giveUp(at, "takes too much work; make the document smaller, or the alternatives and patterns of the schema simpler")
	}
	return v.undecided == nil
}

func (v *validator) check(n *node, value *jsontree.Value) *mismatch {
	if !v.proceed(value) {
		return v.undecided
	}
	if v.nesting == maxNesting {
		return v.giveUp(value, "has schemas nested more than %d deep; look for a schema that is a part of itself", maxNesting)
	}
	before := len(v.evaluated)
	v.nesting++
	m := v.checkKind(n.resolved(), value)
	if m == nil {
		m = v.checkUnevaluated(n.resolved(), value, before)
	}
	v.nesting--
	if !v.proceed(value) {
		m = v.undecided
	}
	if m != nil {
		v.evaluated = v.evaluated[:before]
	}
	return m
}

// checkChild validates a property or item, and marks it as evaluated if it is valid.
func (v *validator) checkChild(n *node, child *jsontree.Value) *mismatch {
	if n == nil {
		return nil
	}
	before := len(v.evaluated)
	m := v.check(n, child)
	if m == nil {
		v.evaluated = append(v.evaluated[:before], child)
	}
	return m
}

func (v *validator) checkKind(n *node, value *jsontree.Value) *mismatch {
	switch n.kind {
	case kindAnything:
	case kindNothing:
		return mismatchAt(value, "is not allowed there")
	case kindRef:
		return v.giveUp(value, "must fit %.200q, which leads to no schema", textOf(n.source, "$ref"))
	case kindConst, kindEnum:
		if !n.values.has(chargedCanonical(value, v.budget)) {
			return mismatchAt(value, "is %.100s, but the %s is %.200s", printed{value}, n.kind, printed{n.source.Get(n.kind.String())})
		}
	case kindAllOf:
		for _, part := range n.parts {
			if m := v.check(part, value); m != nil {
				return m
			}
		}
	case kindAnyOf, kindOneOf:
		return v.checkAlternatives(n, value)
	case kindNot:
		if v.check(n.parts[0], value) == nil {
			return mismatchAt(value, "is excluded by the keyword not")
		}
	case kindConditional:
		if v.check(n.parts[0], value) == nil {
			return v.check(n.parts[1], value)
		}
		return v.check(n.parts[2], value)
	default:
		return v.checkType(n, value)
	}
	return nil
}

// checkAlternatives validates an anyOf or oneOf. It does not stop at the first matching branch,
// because unevaluatedProperties depends on all of them.
//
// Often only one branch has the value's type, as in a nullable property. If that branch fails, its
// error is returned, because it says more than "no branch matches".
func (v *validator) checkAlternatives(n *node, value *jsontree.Value) *mismatch {
	var nearest *mismatch
	fitting, near := 0, 0
	for _, part := range n.parts {
		switch m := v.check(part, value); {
		case v.undecided != nil:
			return v.undecided
		case m == nil:
			fitting++
		case m.at != value || m.format != wrongType:
			nearest = m
			near++
		}
	}
	switch {
	case fitting > 1 && n.kind == kindOneOf:
		return mismatchAt(value, "fits %d branches of a oneOf, and must fit exactly one", fitting)
	case fitting > 0:
		return nil
	case near == 1:
		return nearest
	}
	return mismatchAt(value, "is %s that fits none of its alternatives (%s)", value.Kind, n)
}

// checkUnevaluated applies unevaluatedItems or unevaluatedProperties to the items or properties
// that no subschema has accepted yet. The accepted ones are listed in v.evaluated[first:].
func (v *validator) checkUnevaluated(n *node, value *jsontree.Value, first int) *mismatch {
	limit, children := n.unevaluatedItems, value.Items
	if value.Kind == jsontree.Object && n.unevaluatedProperties != nil {
		limit = n.unevaluatedProperties
		for _, member := range value.Members {
			children = append(children, member.Value)
		}
	}
	if limit == nil || !v.budget.Spend(len(children)+len(v.evaluated)-first) {
		return nil
	}
	evaluated := map[*jsontree.Value]bool{}
	for _, child := range v.evaluated[first:] {
		evaluated[child] = true
	}
	for _, child := range children {
		if evaluated[child] {
			continue
		}
		if m := v.checkChild(limit, child); m != nil {
			return m
		}
	}
	return nil
}
