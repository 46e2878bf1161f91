package jsonschema

import "strconv"

func (k *check) arrays(reader, writer *node) {
	r, w := reader.array, writer.array
	k.sizes("Items", reader.size, writer.size)
	if r.unique && !w.unique {
		k.refuseAdded("uniqueItems", true)
	}
	k.evaluation("unevaluatedItems", r.rest, w.rest, false)
	k.level++
	k.optionalSchemas("items", r.items, w.items)
	k.tuples(r, w)
	k.rests("Items", r.rest, w.rest, false)
	if r.tuple != nil && w.tuple == nil && r.additional.restricts() && w.additional.restricts() {
		k.refuse("ADDITIONAL_ITEMS_NARROWED", at("additionalItems"),
			"limits the items behind a tuple, and the %s one has no tuple", k.Writer)
	}
	k.contains(r, w)
}

func (k *check) optionalSchemas(keyword string, r, w *node) {
	switch {
	case r == nil:
	case w == nil:
		k.refuse("SCHEMA_ADDED", at(keyword), "has the keyword %s, and the %s one does not", keyword, k.Writer)
	default:
		k.require(r, w, keyword)
	}
}

func (k *check) tuples(r, w *arrayRules) {
	for i := range max(len(r.tuple), len(w.tuple)) {
		place := at("items", strconv.Itoa(i))
		switch {
		case i >= len(r.tuple):
			k.removedItem(r.rest.limit(), w.tuple[i], place)
		case i >= len(w.tuple):
			k.addedItem(r.tuple[i], k.limitBehindTuple(w), place)
		default:
			k.require(r.tuple[i], w.tuple[i], place...)
		}
	}
}

func (k *check) limitBehindTuple(w *arrayRules) *node {
	if w.additional != nil && w.tuple == nil || w.unevaluated != nil && w.contains != nil {
		return nil
	}
	return k.limitOfUnlisted(w.rest, func(n *node) bool { return n.kind == kindArray })
}

func (k *check) removedItem(limit, written *node, place []string) {
	switch {
	case limit == nil || written.kind == kindNothing:
	case limit.kind == kindNothing:
		k.refuse("ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL", place, "lacks this item of the %s one, and allows no further items", k.Writer)
	case !k.require(limit, written, place...):
		k.refuse("ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", place,
			"lacks this item of the %s one, and its rule for further items does not accept it", k.Writer)
	}
}

func (k *check) addedItem(item, limit *node, place []string) {
	switch {
	case item.kind == kindAnything:
	case limit == nil:
		k.refuse("ITEM_ADDED_TO_OPEN_CONTENT_MODEL", place, "adds an item to a tuple that is open in the %s one", k.Writer)
	case !k.require(item, limit, place...):
		k.refuse("ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", place,
			"adds an item that does not accept all that the %s one allows there", k.Writer)
	}
}

func (k *check) contains(r, w *arrayRules) {
	k.optionalSchemas("contains", r.contains, w.contains)
	switch {
	case w.contains == nil:
	case r.contains != nil:
		k.sizes("Contains", r.contained, w.contained)
		if r.contained.max != nil && !k.equivalent(r.contains, w.contains) {
			k.refuse("MAX_CONTAINS_DECREASED", at("contains"), "counts other items for maxContains than the %s one", k.Writer)
		}
	case r.unevaluated.restricts():
		k.refuse("UNEVALUATED_ITEMS_NARROWED", at("contains"), "limits the items that the %s one accepts by contains", k.Writer)
	}
}
