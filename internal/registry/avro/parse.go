package avro

import (
	"cmp"
	"errors"
	"fmt"

	"gregor/internal/base/lists"
	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

// parser builds the type graph from the imports and then from the schema. Its recursion follows the
// JSON tree, whose depth jsontree has already limited.
type parser struct {
	named          map[name]*node
	allowConflicts bool // if a name has two different definitions, use the first instead of failing
	meter          *schema.Meter

	// The following fields are reset for each import and for the schema itself.
	stored     bool // parse leniently; see schema.Source.Stored
	usedEarly  []*node
	ownRecords []*node
	ownUnions  []*node
}

func (p *parser) document(text string, stored bool) (*node, error) {
	p.stored = stored
	p.usedEarly = nil
	p.ownRecords = nil
	p.ownUnions = nil
	tree, err := jsontree.ParseMetered(text, jsontree.Syntax{Comments: true, Trailing: stored}, p.meter)
	if err != nil {
		return nil, err
	}
	root, err := p.anyType(tree, "")
	if err := cmp.Or(err, p.meter.Err()); err != nil {
		return nil, err
	}
	for _, n := range p.usedEarly {
		if n.kind == kindUndefined {
			return nil, fmt.Errorf("the type %.200q is not defined; define it, or add a reference to the subject that does", n.name)
		}
	}
	for _, n := range p.ownUnions {
		n.assignOwners()
	}
	if stored {
		return root, nil
	}
	return root, checkDefaults(p.ownRecords, p.meter)
}

// anyType parses a type of any kind. space is the enclosing namespace.
func (p *parser) anyType(v *jsontree.Value, space string) (*node, error) {
	if !p.meter.Add(1) {
		return nil, p.meter.Err()
	}
	switch v.Kind {
	case jsontree.String:
		return p.reference(v.Text, space), nil
	case jsontree.Array:
		return p.union(v.Items, space)
	case jsontree.Object:
		return p.object(v, space)
	}
	return nil, fmt.Errorf("a type must be a name in quotes, an object or an array, but this is %s", v.Kind)
}

func (p *parser) typeAt(object *jsontree.Value, key, space string) (*node, error) {
	v := object.Get(key)
	if v == nil {
		return nil, fmt.Errorf("%q is missing", key)
	}
	return p.anyType(v, space)
}

func (p *parser) object(v *jsontree.Value, space string) (*node, error) {
	word, err := required(v, "type", jsontree.String)
	if err != nil {
		return nil, err
	}
	k := kindOf(word.Text)
	switch {
	case word.Text == "error":
		return p.definition(kindRecord, v, space)
	case k.isNamed():
		return p.definition(k, v, space)
	case k == kindUndefined || k == kindUnion:
		return p.reference(word.Text, space), nil
	}
	n := unnamed(k)
	n.properties = propertiesOf(v, k.reserves)
	n.logical = logicalTypeOf(n)
	if !k.isPrimitive() {
		n.element, err = p.typeAt(v, k.elementKey(), space)
	}
	return n, err
}

func (p *parser) union(items []*jsontree.Value, space string) (*node, error) {
	n := unnamed(kindUnion)
	n.branchPositions = map[name]int{}
	p.ownUnions = append(p.ownUnions, n)
	for i, item := range items {
		branch, err := p.anyType(item, space)
		if err != nil {
			return nil, err
		}
		if branch.kind == kindUnion {
			return nil, errors.New("a union is directly inside a union; merge them")
		}
		if _, repeated := n.branchPositions[branch.name]; repeated {
			return nil, fmt.Errorf("a union has the type %.200q twice", branch.name)
		}
		n.branchPositions[branch.name] = i
		n.branches = append(n.branches, branch)
	}
	return n, nil
}

// aliases returns the aliases of a type or a field as they are written.
func (p *parser) aliases(v *jsontree.Value) ([]string, error) {
	if v.Get("aliases") == nil {
		return nil, nil
	}
	aliases, err := requiredNames(v, "aliases")
	if err != nil && !p.stored {
		return nil, err
	}
	return lists.Distinct(aliases), nil
}

// reserves reports whether key is a standard attribute, and thus not a custom property of a type. A
// standard attribute that does not apply to the type, such as "doc" on an int, is dropped.
func (k kind) reserves(key string) bool {
	switch key {
	case "type", "name", "namespace", "doc", "aliases", "fields", "symbols", "items", "values", "size":
		return true
	}
	return key == "default" && k == kindEnum
}

func propertiesOf(object *jsontree.Value, reserved func(key string) bool) *jsontree.Value {
	var properties *jsontree.Value
	for _, m := range object.Members {
		if reserved(m.Key) {
			continue
		}
		if properties == nil {
			properties = newObject()
		}
		properties.Set(m.Key, m.Value)
	}
	return properties
}

func required(object *jsontree.Value, key string, want jsontree.Kind) (*jsontree.Value, error) {
	v := object.Get(key)
	if v == nil {
		return nil, fmt.Errorf("%q is missing", key)
	}
	if v.Kind != want {
		return nil, fmt.Errorf("%q must be %s, but is %s", key, want, v.Kind)
	}
	return v, nil
}

func requiredNames(object *jsontree.Value, key string) ([]string, error) {
	array, err := required(object, key, jsontree.Array)
	if err != nil {
		return nil, err
	}
	names := make([]string, len(array.Items))
	for i, item := range array.Items {
		if item.Kind != jsontree.String {
			return nil, fmt.Errorf("%q must have only strings, but has %s", key, item.Kind)
		}
		if err := checkLength("name", item.Text); err != nil {
			return nil, err
		}
		names[i] = item.Text
	}
	return names, nil
}

// optionalString returns the value of key if it is a string, and otherwise nil. The Java library
// also ignores values of other kinds.
func optionalString(object *jsontree.Value, key string) *jsontree.Value {
	if v := object.Get(key); v.Is(jsontree.String) {
		return v
	}
	return nil
}
