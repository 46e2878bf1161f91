package jsonschema

import (
	"cmp"
	"slices"
)

func (k *check) objects(reader, writer *node) {
	r, w := reader.object, writer.object
	k.sizes("Properties", reader.size, writer.size)
	k.dependencies(r, w)
	k.evaluation("unevaluatedProperties", r.rest, w.rest, k.policy == lenient)
	k.level++
	k.required(r, w)
	for name, property := range w.properties.all {
		k.writtenProperty(name, property, r, w)
	}
	for name, property := range r.properties.all {
		if !w.properties.has(name) && !k.finished() {
			k.addedProperty(name, property, r, w)
		}
	}
	k.patternProperties(r, w)
	if !w.rest.additional.is(kindNothing) {
		k.rests("Properties", r.rest, w.rest, k.policy == lenient)
	}
	if r.propertyNames != nil && !k.covers(r.propertyNames, k.anyString) {
		k.require(r.propertyNames, cmp.Or(w.propertyNames, k.anyString), "propertyNames")
	}
}

func (o *objectRules) isOpen() bool { return len(o.patterns.names) == 0 && o.rest.limit() == nil }

func (k *check) required(r, w *objectRules) {
	for _, name := range r.required.names {
		property := r.properties.byName[name]
		if property != nil && property.hasDefault && (k.policy != exact || w.required.has(name)) {
			continue
		}
		const unlisted = "requires a property without a default that the %s one does not list"
		switch added := property != nil && !w.properties.has(name); {
		case added && !w.isOpen():
			k.refuse("REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", at("properties", name), unlisted, k.Writer)
		case added && property.kind != kindAnything:
			k.refuse("REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL", at("properties", name), unlisted, k.Writer)
		case !w.required.has(name):
			k.refuse("REQUIRED_ATTRIBUTE_ADDED", at("required", name),
				"requires a property without a default that is optional in the %s one", k.Writer)
		}
	}
}

// writtenProperty checks a property that the writer's schema declares. It compares that property
// with each of the reader's subschemas that apply to its name.
func (k *check) writtenProperty(name string, written *node, r, w *objectRules) {
	matched := k.patternsFor(name, r)
	if property := r.properties.byName[name]; property != nil {
		k.require(property, written, "properties", name)
		for _, p := range matched {
			if !w.patterns.has(p.pattern.text) {
				k.require(p.schema, written, "properties", name)
			}
		}
		return
	}
	for _, p := range matched {
		k.removedProperty(name, p.schema, written)
	}
	switch limit := r.rest.limit(); {
	case len(matched) > 0 || r.isOpen():
	case limit != nil && limit.kind != kindNothing:
		k.removedProperty(name, limit, written)
	case written.kind != kindNothing && k.policy != lenient:
		k.refuse("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
			at("properties", name), "lacks this property of the %s one, and is not open to others", k.Writer)
	}
}

func (k *check) removedProperty(name string, r, w *node) {
	if !k.require(r, w, "properties", name) {
		k.refuse("PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", at("properties", name),
			"lacks this property of the %s one, and its rule for other properties does not accept it", k.Writer)
	}
}

// addedProperty checks a property that only the reader's schema declares. It compares the property
// with the values that the writer's schema allows under that name.
func (k *check) addedProperty(name string, property *node, r, w *objectRules) {
	var written *node
	if matched := k.patternsFor(name, w); len(matched) > 0 {
		fitting := slices.IndexFunc(matched, func(p patternProperty) bool { return k.covers(property, p.schema) })
		written = matched[max(0, fitting)].schema
	} else {
		written = k.limitOfUnlisted(w.rest, func(n *node) bool {
			return n.kind == kindObject &&
				(n.object.properties.has(name) || n.object.evaluatesAll() || len(k.patternsFor(name, n.object)) > 0)
		})
	}
	const open = "adds a property that may have any value in the %s one, which is open; close it with additionalProperties, or use the compatibility policy LENIENT"
	switch {
	case written != nil:
		if !k.require(property, written, "properties", name) {
			k.refuse("PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", at("properties", name),
				"adds a property that does not accept all that the %s one allows under this name", k.Writer)
		}
	case property.kind == kindAnything || k.policy == lenient:
	case !r.required.has(name):
		k.refuse("OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL", at("properties", name), open, k.Writer)
	// From here on, the new property is a required one. [check.required] has already reported the
	// case without a default.
	case property.hasDefault:
		k.refuse("REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL", at("properties", name), open, k.Writer)
	}
}

func (k *check) patternsFor(name string, o *objectRules) []patternProperty {
	var matched []patternProperty
	for text, p := range o.patterns.all {
		if !k.Budget.Spend(lookupSteps(text)) {
			break
		}
		if p.pattern.matches(name, k.Budget) {
			matched = append(matched, p)
		}
	}
	return matched
}

// patternProperties checks that the patternProperties of the reader's schema r are compatible with
// those of the writer's schema w. It ignores the names that w lists under "properties".
func (k *check) patternProperties(r, w *objectRules) {
	for text, p := range r.patterns.all {
		if w.patterns.has(text) {
			k.require(p.schema, w.patterns.byName[text].schema, "patternProperties", text)
		} else if k.policy != lenient && !k.mayAddPattern(p, w) {
			k.refuse("PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", at("patternProperties", text),
				"adds a pattern that does not accept all that the %s one allows under such names", k.Writer)
		}
	}
	limit := r.rest.limit()
	if limit == nil || k.policy == lenient {
		return
	}
	for text, p := range w.patterns.all {
		if !r.patterns.has(text) && !k.covers(limit, p.schema) {
			k.refuse("PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", at("patternProperties", text),
				"lacks this pattern of the %s one, and its rule for other properties does not accept them", k.Writer)
		}
	}
}

func (k *check) mayAddPattern(added patternProperty, w *objectRules) bool {
	for text, p := range w.patterns.all {
		if !k.Budget.Spend(1 + (len(text)+len(added.pattern.text))/4) {
			return false
		}
		if !added.pattern.excludes(p.pattern) && !k.covers(added.schema, p.schema) {
			return false
		}
	}
	written := k.limitOfUnlisted(w.rest, func(n *node) bool { return n.kind == kindObject })
	return k.covers(added.schema, cmp.Or(written, k.anything))
}

func (k *check) dependencies(r, w *objectRules) {
	for name, needed := range r.dependentNames.all {
		before := w.dependentNames.byName[name]
		added, found := needed.firstNotIn(before)
		if !found {
			continue
		}
		change := "DEPENDENCY_ARRAY_EXTENDED"
		if _, dropped := before.firstNotIn(needed); dropped {
			change = "DEPENDENCY_ARRAY_CHANGED"
		} else if len(before.names) == 0 {
			change = "DEPENDENCY_ARRAY_ADDED"
		}
		k.refuse(change, at("dependencies", name), "requires %.200q beside this property, and the %s one does not", added, k.Writer)
	}
	for name, dependent := range r.dependentSchemas.all {
		if before := w.dependentSchemas.byName[name]; before != nil {
			k.require(dependent, before, "dependencies", name)
		} else {
			k.refuse("DEPENDENCY_SCHEMA_ADDED", at("dependencies", name),
				"has a schema for objects with this property, and the %s one has none", k.Writer)
		}
	}
}
