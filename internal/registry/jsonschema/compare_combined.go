package jsonschema

import (
	"slices"
	"strconv"
)

// differentKinds compares a reader's schema r with a writer's schema w of a different kind. They
// are compatible in two cases:
//   - r has alternatives, and one of them is compatible with w.
//   - w is an allOf, and r is compatible with one of its subschemas.
func (k *check) differentKinds(r, w *node) {
	if k.acceptsAnyPart(r) && slices.ContainsFunc(r.parts, func(part *node) bool { return k.covers(part, w) }) {
		return
	}
	if meetsAllParts(w) && slices.ContainsFunc(w.parts, func(part *node) bool { return k.covers(r, part) }) {
		return
	}
	k.refuseType(r, w)
}

// acceptsAnyPart reports whether n accepts every document that matches one of its subschemas.
func (k *check) acceptsAnyPart(n *node) bool {
	return n.kind == kindAnyOf || n.kind == kindOneOf && k.policy != exact || n.kind.isCombined() && len(n.parts) == 1
}

func meetsAllParts(n *node) bool {
	return n.kind == kindAllOf || n.kind.isCombined() && len(n.parts) == 1
}

// combinations compares two allOf, anyOf or oneOf nodes by pairing their subschemas one to one.
// Using a subschema twice would be sound, but Confluent's registry does not allow it.
func (k *check) combinations(r, w *node) {
	switch {
	case !mayReplace(r, w):
		k.refuse("COMBINED_TYPE_CHANGED", nil, "has %s where the %s one has %s", r, k.Writer, w)
	case r.kind == kindOneOf && !k.acceptsAnyPart(r):
		k.sameBranches(r, w)
	case k.becameAlternative(r, w):
	default:
		k.pairParts(r, w)
	}
}

func mayReplace(r, w *node) bool {
	return r.kind == w.kind || r.kind == kindAnyOf || r.kind == kindOneOf && len(w.parts) == 1 || len(r.parts) == 1 && meetsAllParts(w)
}

// becameAlternative reports whether the writer's schema w has become one of the alternatives in the
// reader's schema r. For example, a string with an enum may now also be null. It applies only if w
// is an allOf and r is an anyOf. Confluent's registry accepts this change only from draft 2019-09
// on.
func (k *check) becameAlternative(r, w *node) bool {
	if r.draft < draft2020 || r.kind != kindAnyOf || w.kind != kindAllOf {
		return false
	}
	return slices.ContainsFunc(r.parts, func(part *node) bool { return part.isImplicitAllOf() && k.covers(part, w) })
}

// sameBranches requires two oneOf nodes to have equivalent branches. It is used where the reader's
// schema must accept every document that the writer's does, such as under "not". Even adding or
// widening a branch breaks that, because oneOf rejects a document that matches two branches.
func (k *check) sameBranches(r, w *node) {
	m := k.match(len(r.parts), len(w.parts), func(i, j int) bool { return k.equivalent(r.parts[i], w.parts[j]) })
	if m.size < max(len(r.parts), len(w.parts)) {
		k.refuse("COMBINED_TYPE_SUBSCHEMAS_CHANGED", nil, "has other branches than the %s one", k.Writer)
	}
}

func (k *check) pairParts(r, w *node) {
	readers, writers := k.distinctParts(r), k.distinctParts(w)
	switch {
	case r.kind == kindAllOf && len(readers) > len(writers):
		k.refuse("PRODUCT_TYPE_EXTENDED", nil, "has more conditions than the %s one: %d (%s) instead of %d",
			k.Writer, len(readers), r, len(writers))
	case w.kind != kindAllOf && len(readers) < len(writers):
		k.refuse("SUM_TYPE_NARROWED", nil, "has fewer alternatives than the %s one: %d (%s) instead of %d",
			k.Writer, len(readers), r, len(writers))
	case w.kind == kindAllOf && r.kind != kindAllOf && min(len(readers), len(writers)) == 0:
		k.refuseType(r, w)
	}
	m := k.match(len(readers), len(writers), func(i, j int) bool { return k.covers(r.parts[readers[i]], w.parts[writers[j]]) })
	if m.size == min(len(readers), len(writers)) {
		return
	}
	k.refuse("COMBINED_TYPE_SUBSCHEMAS_CHANGED", nil, "has parts (%s) that do not accept all that those of the %s one do", r, k.Writer)
	if r.isImplicitAllOf() && w.isImplicitAllOf() {
		k.explainByKind(r, w)
		return
	}
	// Two unmatched subschemas of the same kind are most likely the old and the new version of one
	// subschema. Compare them, so that the messages name the property that has changed.
	for i, j := range m.leftOver {
		reader, writer := r.parts[readers[i]], w.parts[writers[j]]
		switch {
		case reader.resolved().kind != writer.resolved().kind:
		case w.implicit:
			k.require(reader, writer)
		default:
			k.require(reader, writer, w.kind.String(), strconv.Itoa(writers[j]))
		}
	}
}

func (k *check) explainByKind(r, w *node) {
	for _, writer := range w.parts {
		if i := slices.IndexFunc(r.parts, writer.hasKindOf); i >= 0 {
			k.require(r.parts[i], writer)
		}
	}
}

// distinctParts returns the indexes of the subschemas of n, omitting duplicates.
func (k *check) distinctParts(n *node) []int {
	indexes, known := k.distinct[n]
	if known {
		return indexes
	}
	seen := map[string]bool{}
	for i, part := range n.parts {
		key := strconv.Itoa(i)
		if !n.implicit {
			key = chargedCanonical(part.source, k.Budget)
		}
		if !seen[key] {
			seen[key] = true
			indexes = append(indexes, i)
		}
	}
	k.distinct[n] = indexes
	return indexes
}

func (k *check) conditionals(r, w *node) {
	if !k.equivalent(r.parts[0], w.parts[0]) {
		k.refuse("COMBINED_TYPE_SUBSCHEMAS_CHANGED", at("if"), "has another condition than the %s one", k.Writer)
	}
	k.require(r.parts[1], w.parts[1], "then")
	k.require(r.parts[2], w.parts[2], "else")
}
