package jsonschema

import "slices"

// limit returns the schema that unlisted properties or items must match, or nil if they are
// unrestricted.
func (r rest) limit() *node {
	switch {
	case r.additional.restricts():
		return r.additional
	case r.unevaluated != nil && r.unevaluated.kind != kindAnything:
		return r.unevaluated
	}
	return nil
}

func (r rest) evaluatesAll() bool { return r.additional != nil || r.unevaluated != nil }

// rests compares additionalProperties and unevaluatedProperties, or the corresponding keywords for
// items. noun is "Properties" or "Items".
func (k *check) rests(noun string, r, w rest, mayNarrow bool) {
	keyword, reader, writer := "unevaluated"+noun, r.unevaluated, w.unevaluated
	if r.additional.restricts() {
		keyword, reader, writer = "additional"+noun, r.additional, w.additional
	}
	switch {
	case reader == nil || writer.is(kindNothing):
	case reader.kind != kindNothing && (writer.restricts() || writer != nil && !reader.restricts()):
		k.require(reader, writer, keyword)
	case mayNarrow:
	case reader.kind == kindNothing:
		k.refuse(errorType(keyword, "REMOVED"), at(keyword), "allows only what it lists, and the %s one allows more", k.Writer)
	default:
		k.refuse(errorType(keyword, "NARROWED"), at(keyword), "limits what it does not list, and the %s one does not", k.Writer)
	}
}

// limitOfUnlisted returns the schema that properties or items must match if the writer schema does
// not list them, such as the value of additionalProperties. It returns nil if nothing is guaranteed
// about them.
//
// unevaluatedProperties and unevaluatedItems guarantee nothing if another subschema, such as a part
// of an allOf, may evaluate the property or item.
func (k *check) limitOfUnlisted(w rest, mayEvaluate func(*node) bool) *node {
	if w.unevaluated == nil {
		return w.limit()
	}
	seen := map[*node]bool{}
	for queue := []*node{w.whole}; len(queue) > 0 && k.Budget.Spend(2+queue[0].steps); queue = queue[1:] {
		n := queue[0]
		if seen[n] || n.kind == kindNot {
			continue
		}
		seen[n] = true
		if n.source != w.whole.source && mayEvaluate(n) {
			return nil
		}
		queue = append(queue, n.parts...)
		if n.kind == kindObject {
			for _, dependent := range n.object.dependentSchemas.all {
				queue = append(queue, dependent)
			}
		}
	}
	return w.limit()
}

// evaluation is an extra compatibility check for a reader schema with unevaluatedProperties or
// unevaluatedItems. Usually, removing a constraint makes a schema accept more, but with these
// keywords it can accept less. For example, a property that is removed from a subschema of allOf
// counts as unevaluated, so "unevaluatedProperties": false now rejects it.
func (k *check) evaluation(keyword string, r, w rest, mayNarrow bool) {
	if mayNarrow || r.unevaluated == nil || w.unevaluated == nil || r.limit() == nil {
		return
	}
	alone := k.limitOfUnlisted(w, func(n *node) bool { return n.kind == kindObject || n.kind == kindArray }) != nil
	if !alone && !k.evaluatesAsMuch(r.whole, w.whole) {
		k.refuse(errorType(keyword, "NARROWED"), at(keyword), "may leave unevaluated what the subschemas of the %s one evaluate", k.Writer)
	}
}

// evaluatesAsMuch reports whether the reader's subschemas evaluate every property and item that the
// writer's subschemas do. "Evaluate" has the same meaning as in unevaluatedProperties.
//
// It pairs up the subschemas that apply to the same JSON value, such as the parts of an allOf. In
// each pair, the reader's subschema must apply whenever the writer's does, and must list at least
// the same properties or items. The properties and items of the two outermost schemas are checked
// elsewhere.
func (k *check) evaluatesAsMuch(reader, writer *node) bool {
	seen := map[[2]*node]bool{}
	for queue := [][2]*node{{reader, writer}}; len(queue) > 0; queue = queue[1:] {
		r, w := queue[0][0].resolved(), queue[0][1].resolved()
		if seen[[2]*node{r, w}] || !canEvaluate(w) {
			continue
		}
		seen[[2]*node{r, w}] = true
		own := r.source == reader.source && w.source == writer.source
		if !k.Budget.Spend(questionSteps+r.steps+w.steps) || r.kind != w.kind || !own && !listsAsMuch(r, w) {
			return false
		}
		pairs, ok := k.counterparts(r, w, own)
		if !ok {
			return false
		}
		queue = append(queue, pairs...)
	}
	return true
}

func canEvaluate(n *node) bool {
	return n.kind.isCombined() || n.kind == kindConditional || n.kind == kindArray || n.kind == kindObject
}

// counterparts pairs each subschema of the writer schema w with the corresponding subschema of the
// reader schema r. It returns false if the reader lacks a needed subschema, or if that subschema
// may reject a value that the writer's accepts.
func (k *check) counterparts(r, w *node, own bool) (pairs [][2]*node, ok bool) {
	if w.kind == kindConditional && !k.equivalent(r.parts[0], w.parts[0]) {
		return nil, false
	}
	for i, part := range w.parts {
		if w.implicit && !(i < len(r.parts) && r.parts[i].kind == part.kind) {
			i = slices.IndexFunc(r.parts, part.hasKindOf)
		}
		if i >= 0 && i < len(r.parts) {
			pairs = append(pairs, [2]*node{r.parts[i], part})
		} else if canEvaluate(part.resolved()) {
			return nil, false
		}
	}
	if w.kind == kindObject {
		for name, dependent := range w.object.dependentSchemas.all {
			pairs = append(pairs, [2]*node{r.object.dependentSchemas.byName[name], dependent})
		}
	}
	if own && w.implicit {
		// These pairs are pieces of the two schemas that this check is already comparing, so they
		// need no separate comparison.
		return pairs, true
	}
	return pairs, !slices.ContainsFunc(pairs, func(p [2]*node) bool { return p[0] == nil || !k.covers(p[0], p[1]) })
}

func listsAsMuch(reader, writer *node) bool {
	switch writer.kind {
	case kindObject:
		r, w := reader.object, writer.object
		_, lostName := w.properties.firstNotIn(r.properties)
		_, lostPattern := w.patterns.firstNotIn(r.patterns)
		return r.evaluatesAll() || !w.evaluatesAll() && !lostName && !lostPattern
	case kindArray:
		r, w := reader.array, writer.array
		lostContains := w.contains != nil && r.contains == nil
		return r.items != nil || r.evaluatesAll() || w.items == nil && !w.evaluatesAll() && len(r.tuple) >= len(w.tuple) && !lostContains
	}
	return true
}
