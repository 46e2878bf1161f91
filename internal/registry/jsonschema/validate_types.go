package jsonschema

import (
	"unicode/utf8"

	"gregor/internal/registry/jsontree"
)

const wrongType = "is %s, but its type must be %s"

func kindOf(value *jsontree.Value) kind {
	return [...]kind{
		jsontree.Null: kindNull, jsontree.Bool: kindBoolean, jsontree.Number: kindNumber,
		jsontree.String: kindString, jsontree.Array: kindArray, jsontree.Object: kindObject,
	}[value.Kind]
}

func (v *validator) checkType(n *node, value *jsontree.Value) *mismatch {
	if kindOf(value) != n.kind {
		if n.typed {
			return mismatchAt(value, wrongType, value.Kind, n)
		}
		return nil
	}
	v.budget.Spend(len(value.Text)/16 + len(value.Items))
	switch n.kind {
	case kindNumber:
		return v.checkNumber(n.number, value)
	case kindString:
		return v.checkString(n, value)
	case kindArray:
		return v.checkArray(n, value)
	case kindObject:
		return v.checkObject(n, value)
	}
	return nil
}

func (v *validator) checkNumber(rules *numberRules, value *jsontree.Value) *mismatch {
	number := parseDecimal(value.Text)
	if rules.integer && !number.isInteger() {
		return mismatchAt(value, "is %s, but must be an integer", value.Text)
	}
	for _, b := range rules.bounds {
		if order := number.compare(b.value); order == b.outside || order == 0 && b.exclusive {
			return mismatchAt(value, "is %s, which the %s of %s excludes", value.Text, b.keyword, b.value)
		}
	}
	if rules.multipleOf != nil && !number.isMultipleOf(rules.multipleOf, v.budget) {
		return mismatchAt(value, "is %s, but must be a multiple of %s", value.Text, rules.multipleOf)
	}
	return nil
}

func (v *validator) checkString(n *node, value *jsontree.Value) *mismatch {
	if m := n.size.check(value, utf8.RuneCountInString(value.Text), "characters"); m != nil {
		return m
	}
	if n.pattern != nil && !v.matches(n.pattern, value.Text, value) {
		return mismatchAt(value, "is %.100q, which does not match the pattern %.200s", value.Text, n.pattern.text)
	}
	if n.format != nil && !n.format.matches(value.Text, v.budget) {
		return mismatchAt(value, "is %.100q, but must have the format %s, as in %q", value.Text, n.format.name, n.format.example)
	}
	return nil
}

func (v *validator) matches(p *pattern, text string, at *jsontree.Value) bool {
	if p.err != nil {
		v.giveUp(at, "has a pattern that cannot be used: %v", p.err)
	}
	return p.matches(text, v.budget)
}

func (s sizeLimits) check(value *jsontree.Value, size int, things string) *mismatch {
	switch {
	case s.min != nil && size < *s.min:
		return mismatchAt(value, "has too few %s: %d, and the minimum is %d", things, size, *s.min)
	case s.max != nil && size > *s.max:
		return mismatchAt(value, "has too many %s: %d, and the maximum is %d", things, size, *s.max)
	}
	return nil
}

func (v *validator) checkArray(n *node, array *jsontree.Value) *mismatch {
	rules := n.array
	if m := n.size.check(array, len(array.Items), "items"); m != nil {
		return m
	}
	contained := 0
	for i, item := range array.Items {
		if m := v.checkChild(rules.schemaAt(i), item); m != nil {
			return m
		}
		if rules.contains != nil && v.checkChild(rules.contains, item) == nil {
			contained++
		}
	}
	if rules.contains != nil {
		if m := rules.contained.check(array, contained, "items that fit the keyword contains"); m != nil {
			return m
		}
	}
	if rules.unique {
		return v.checkUnique(array)
	}
	return nil
}

func (a *arrayRules) schemaAt(i int) *node {
	switch {
	case a.tuple == nil:
		return a.items
	case i < len(a.tuple):
		return a.tuple[i]
	}
	return a.additional
}

func (v *validator) checkUnique(array *jsontree.Value) *mismatch {
	seen := map[string]int{}
	for i, item := range array.Items {
		key := chargedCanonical(item, v.budget)
		if earlier, ok := seen[key]; ok {
			return mismatchAt(item, "repeats item %d, but the items must be unique", earlier)
		}
		seen[key] = i
	}
	return nil
}

func (v *validator) checkObject(n *node, object *jsontree.Value) *mismatch {
	if m := n.size.check(object, len(object.Members), "properties"); m != nil {
		return m
	}
	if m := v.checkRequired(n.object.required, object); m != nil {
		return m
	}
	for _, member := range object.Members {
		if m := v.checkName(n.object, member.Key, object); m != nil {
			return m
		}
		if m := v.checkProperty(n.object, member); m != nil {
			return m
		}
	}
	return nil
}

func (v *validator) checkRequired(required nameSet, object *jsontree.Value) *mismatch {
	for _, name := range required.names {
		v.budget.Spend(lookupSteps(name))
		if object.Get(name) == nil {
			return mismatchAt(object, "lacks the required property %.200q", name)
		}
	}
	return nil
}

// checkName checks the keywords that depend on a property's name: propertyNames, dependentSchemas
// and dependentRequired.
func (v *validator) checkName(rules *objectRules, name string, object *jsontree.Value) *mismatch {
	v.budget.Spend(lookupSteps(name))
	if rules.propertyNames != nil && v.check(rules.propertyNames, jsontree.NewString(name)) != nil {
		return mismatchAt(object.Get(name), "has a name that the keyword propertyNames does not allow")
	}
	if dependent := rules.dependentSchemas.byName[name]; dependent != nil {
		if m := v.check(dependent, object); m != nil {
			return m
		}
	}
	return v.checkRequired(rules.dependentNames.byName[name], object)
}

func (v *validator) checkProperty(rules *objectRules, member jsontree.Member) *mismatch {
	property, listed := rules.properties.byName[member.Key]
	for text, p := range rules.patterns.all {
		if !v.budget.Spend(lookupSteps(text)) {
			break
		}
		if !v.matches(p.pattern, member.Key, member.Value) {
			continue
		}
		listed = true
		if m := v.checkChild(p.schema, member.Value); m != nil {
			return m
		}
	}
	if !listed {
		property = rules.additional
	}
	return v.checkChild(property, member.Value)
}
