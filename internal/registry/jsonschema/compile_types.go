package jsonschema

import (
	"cmp"
	"slices"

	"gregor/internal/registry/jsontree"
)

// types compiles the keyword "type". It also returns a node for each type that other keywords
// imply. For example, "minimum" yields a node for numbers even if "type" does not list them.
func (k keywords) types() []*node {
	declared := k.declaredTypes()
	nodes := slices.Clone(declared)
	if k.get("type").Is(jsontree.Array) {
		k.meter.Add(len(declared))
		nodes = []*node{k.newNode(kindAnyOf, declared...)}
		nodes[0].implicit = true
	}
	for _, member := range k.source.Members {
		of, ok := k.draft.typeOf(member.Key)
		sameKind := func(n *node) bool { return n.kind == of }
		if ok && !slices.ContainsFunc(declared, sameKind) && !slices.ContainsFunc(nodes, sameKind) {
			nodes = append(nodes, k.rulesFor(of))
		}
	}
	return nodes
}

func (k keywords) declaredTypes() []*node {
	v := k.get("type")
	var names []string
	switch {
	case v.Is(jsontree.Array):
		names = k.names(v).names
	case k.expect(v, jsontree.String):
		names = []string{v.Text}
	}
	var nodes []*node
	for _, name := range names {
		of, ok := typeNamed(name)
		if !ok {
			k.fail(v, "has the unknown type %.100q; use null, boolean, integer, number, string, array or object", name)
			continue
		}
		n := k.rulesFor(of)
		n.typed = true
		if name == "integer" {
			n.number.integer = true
		}
		nodes = append(nodes, n)
	}
	return nodes
}

func typeNamed(name string) (kind, bool) {
	for _, of := range []kind{kindNull, kindBoolean, kindNumber, kindString, kindArray, kindObject} {
		if of.String() == name {
			return of, true
		}
	}
	return kindNumber, name == "integer"
}

func (k keywords) rulesFor(of kind) *node {
	n := k.newNode(of)
	switch of {
	case kindNumber:
		n.number = k.numberRules()
	case kindString:
		n.size = k.sizeLimits("Length")
		n.format = k.draft.format(textOf(k.source, "format"))
		if v := k.ofKind("pattern", jsontree.String); v != nil {
			n.pattern = k.pattern(v.Text, v)
			n.steps = lookupSteps(v.Text)
		}
	case kindArray:
		n.size = k.sizeLimits("Items")
		n.array = k.arrayRules()
		n.steps = len(n.array.tuple)
	case kindObject:
		n.size = k.sizeLimits("Properties")
		n.object = k.objectRules()
		n.steps = n.object.steps()
	}
	return n
}

func (k keywords) numberRules() *numberRules {
	rules := &numberRules{
		bounds:     append(k.bounds("minimum", "exclusiveMinimum", -1), k.bounds("maximum", "exclusiveMaximum", 1)...),
		multipleOf: k.decimal("multipleOf"),
	}
	if rules.multipleOf != nil && rules.multipleOf.sign == 0 && k.draft < draft2020 {
		k.fail(k.get("multipleOf"), "must not be 0")
	}
	return rules
}

func (k keywords) bounds(inclusive, exclusive string, outside int) []bound {
	bounds := []bound{{inclusive, k.decimal(inclusive), outside, false}}
	if k.draft == draft4 {
		bounds[0].exclusive = k.flag(exclusive)
	} else {
		bounds = append(bounds, bound{exclusive, k.decimal(exclusive), outside, true})
	}
	return slices.DeleteFunc(bounds, func(b bound) bool { return b.value == nil })
}

func (k keywords) arrayRules() *arrayRules {
	rules := &arrayRules{unique: k.flag("uniqueItems"), contains: k.schema("contains"), contained: k.sizeLimits("Contains")}
	rules.contained.min = cmp.Or(rules.contained.min, new(1))
	rules.tuple = k.schemas("prefixItems")
	rules.additional = k.schema("additionalItems")
	switch items := k.get("items"); {
	case items.Is(jsontree.Array):
		if k.draft == draft2020 {
			k.fail(items, "must be one schema; write a tuple as prefixItems, or declare draft 7")
		}
		rules.tuple = k.schemas("items")
	case rules.tuple != nil:
		rules.additional = k.schema("items")
	case k.draft == draft2020 && items.Is(jsontree.Bool):
		rules.tuple = []*node{}
		rules.additional = k.schema("items")
	case items != nil:
		rules.items = k.schema("items")
		rules.additional = nil
	}
	if rules.items == nil && rules.additional == nil {
		rules.unevaluated = k.schema("unevaluatedItems")
	}
	return rules
}

func (k keywords) objectRules() *objectRules {
	k.meter.Add(partsPerTable)
	rules := &objectRules{required: k.names(k.get("required")), propertyNames: k.schema("propertyNames")}
	for _, m := range k.members("properties") {
		rules.properties.add(m.Key, k.node(m.Value, k.draft))
	}
	for _, m := range k.members("patternProperties") {
		rules.patterns.add(m.Key, patternProperty{k.pattern(m.Key, m.Value), k.node(m.Value, k.draft)})
	}
	rules.additional = k.schema("additionalProperties")
	if rules.additional == nil {
		rules.unevaluated = k.schema("unevaluatedProperties")
	}
	k.addDependencies(rules)
	return rules
}

func (k keywords) addDependencies(rules *objectRules) {
	for _, m := range k.members("dependentRequired") {
		rules.dependentNames.add(m.Key, k.names(m.Value))
	}
	for _, m := range k.members("dependentSchemas") {
		rules.dependentSchemas.add(m.Key, k.node(m.Value, k.draft))
	}
	for _, m := range k.members("dependencies") {
		if m.Value.Is(jsontree.Array) {
			rules.dependentNames.add(m.Key, k.names(m.Value))
		} else {
			rules.dependentSchemas.add(m.Key, k.node(m.Value, k.draft))
		}
	}
}

func (o *objectRules) steps() int {
	steps := o.properties.steps() + o.patterns.steps() + o.required.steps() + o.dependentNames.steps() + o.dependentSchemas.steps()
	for _, names := range o.dependentNames.all {
		steps += names.steps()
	}
	return steps
}
