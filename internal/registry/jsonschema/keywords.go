package jsonschema

import (
	"math"

	"gregor/internal/registry/jsontree"
)

// keywords reads the keywords of one schema object. Its methods return a zero value for a keyword
// that is absent, invalid or not part of the schema's draft.
type keywords struct {
	*compiler
	source *jsontree.Value
	draft  draft
}

func (k keywords) get(keyword string) *jsontree.Value {
	if !k.draft.knows(keyword) {
		return nil
	}
	return k.source.Get(keyword)
}

func (k keywords) expect(v *jsontree.Value, want jsontree.Kind) bool {
	if v != nil && v.Kind != want {
		k.fail(v, "must be %s, but is %s", want, v.Kind)
	}
	return v.Is(want)
}

func (k keywords) ofKind(keyword string, want jsontree.Kind) *jsontree.Value {
	if v := k.get(keyword); k.expect(v, want) {
		return v
	}
	return nil
}

func (k keywords) flag(keyword string) bool {
	v := k.ofKind(keyword, jsontree.Bool)
	return v != nil && v.Bool
}

func (k keywords) decimal(keyword string) *decimal {
	if v := k.ofKind(keyword, jsontree.Number); v != nil {
		return new(parseDecimal(v.Text))
	}
	return nil
}

// sizeLimits reads a pair such as minLength and maxLength.
func (k keywords) sizeLimits(noun string) sizeLimits {
	return sizeLimits{k.count("min" + noun), k.count("max" + noun)}
}

func (k keywords) count(keyword string) *int {
	v := k.ofKind(keyword, jsontree.Number)
	if v == nil {
		return nil
	}
	if _, ok := v.Int(32); !ok && k.draft < draft2020 {
		k.fail(v, "must be an integer of 32 bits, but is %s", v.Text)
	}
	return new(int(max(math.MinInt32, min(v.Float(), math.MaxInt32))))
}

func (k keywords) members(keyword string) []jsontree.Member {
	if v := k.ofKind(keyword, jsontree.Object); v != nil {
		return v.Members
	}
	return nil
}

func (k keywords) names(list *jsontree.Value) nameSet {
	var names nameSet
	if !k.expect(list, jsontree.Array) {
		return names
	}
	for _, item := range list.Items {
		if k.expect(item, jsontree.String) {
			names.add(item.Text, struct{}{})
		}
	}
	return names
}

func (k keywords) schema(keyword string) *node {
	if v := k.get(keyword); v != nil {
		return k.node(v, k.draft)
	}
	return nil
}

// schemas compiles a keyword whose value is a list of schemas. It returns nil if the keyword is
// absent, and a non-nil slice for an empty list.
func (k keywords) schemas(keyword string) []*node {
	list := k.ofKind(keyword, jsontree.Array)
	if list == nil {
		return nil
	}
	nodes := make([]*node, len(list.Items))
	for i, item := range list.Items {
		nodes[i] = k.node(item, k.draft)
	}
	return nodes
}

func (k keywords) pattern(text string, at *jsontree.Value) *pattern {
	p := k.patterns[text]
	if p == nil {
		p = newPattern(text, k.budget)
		k.patterns[text] = p
	}
	if p.err != nil {
		k.fail(at, "cannot be used: %v", p.err)
	}
	return p
}
