package jsonschema

import (
	"slices"
	"strings"

	"gregor/internal/registry/jsontree"
)

func (k *check) numbers(r, w *numberRules) {
	if r.integer && !w.integer {
		k.refuse("TYPE_NARROWED", nil, "has integer where the %s one has number", k.Writer)
	}
	for _, b := range r.bounds {
		k.bound(b, w.bounds)
	}
	switch {
	case r.multipleOf == nil:
	case w.multipleOf == nil:
		k.refuseAdded("multipleOf", r.multipleOf)
	case w.multipleOf.isMultipleOf(r.multipleOf, k.Budget):
	case r.multipleOf.isMultipleOf(w.multipleOf, k.Budget):
		k.refuseChanged("multipleOf", "EXPANDED", r.multipleOf, w.multipleOf)
	default:
		k.refuseChanged("multipleOf", "CHANGED", r.multipleOf, w.multipleOf)
	}
}

func (k *check) bound(r bound, writers []bound) {
	i := slices.IndexFunc(writers, func(w bound) bool { return w.keyword == r.keyword })
	if i < 0 {
		k.refuseAdded(r.keyword, r.value)
		return
	}
	w := writers[i]
	switch order := w.value.compare(r.value); {
	case order == r.outside && order < 0:
		k.refuseChanged(r.keyword, "INCREASED", r.value, w.value)
	case order == r.outside:
		k.refuseChanged(r.keyword, "DECREASED", r.value, w.value)
	case order == 0 && r.exclusive && !w.exclusive:
		k.refuse("EXCLUSIVE_"+errorType(r.keyword, "ADDED"), at(r.keyword), "excludes %s, which the %s one allows", r.value, k.Writer)
	}
}

func (k *check) strings(r, w *node) {
	k.sizes("Length", r.size, w.size)
	switch {
	case r.pattern == nil:
	case w.pattern == nil:
		k.refuseAdded("pattern", r.pattern.text)
	case r.pattern.text != w.pattern.text:
		k.refuseChanged("pattern", "CHANGED", r.pattern.text, w.pattern.text)
	}
}

// sizes compares a pair of keywords such as minLength and maxLength.
func (k *check) sizes(noun string, r, w sizeLimits) {
	switch {
	case r.min == nil:
	case w.min == nil:
		k.refuseAdded("min"+noun, *r.min)
	case *r.min > *w.min:
		k.refuseChanged("min"+noun, "INCREASED", *r.min, *w.min)
	}
	switch {
	case r.max == nil:
	case w.max == nil:
		k.refuseAdded("max"+noun, *r.max)
	case *r.max < *w.max:
		k.refuseChanged("max"+noun, "DECREASED", *r.max, *w.max)
	}
}

func (k *check) enumerations(r, w *node) {
	lost, found := w.values.firstNotIn(r.values)
	if !found {
		return
	}
	change := "ENUM_ARRAY_NARROWED"
	if _, gained := r.values.firstNotIn(w.values); gained {
		change = "ENUM_ARRAY_CHANGED"
	}
	k.refuse(change, at(r.kind.String()), "lacks the value %.200s of the %s one", printed{w.values.byName[lost]}, k.Writer)
}

// printed formats a JSON value lazily, because most messages are never built.
type printed struct{ value *jsontree.Value }

func (p printed) String() string { return compact(p.value) }

func (k *check) refuseAdded(keyword string, value any) {
	k.refuse(errorType(keyword, "ADDED"), at(keyword), "has %s %v, and the %s one has no such limit", keyword, value, k.Writer)
}

func (k *check) refuseChanged(keyword, change string, r, w any) {
	k.refuse(errorType(keyword, change), at(keyword), "has %s %v where the %s one has %v", keyword, r, k.Writer, w)
}

// errorType builds one of Confluent's error constants: "maxLength" and "ADDED" give
// "MAX_LENGTH_ADDED".
func errorType(keyword, change string) string {
	if i := strings.IndexFunc(keyword, func(c rune) bool { return c < 'a' }); i >= 0 {
		keyword = keyword[:i] + "_" + keyword[i:]
	}
	return strings.ToUpper(keyword) + "_" + change
}
