package avro

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"gregor/internal/registry/jsontree"
)

// maxFixedBytes limits the size of a fixed type to the maximum length of a Java array.
const maxFixedBytes = math.MaxInt32 - 8

// reference returns the type with the given name. For a name that is not defined yet, it returns a
// placeholder node that the definition fills in later.
func (p *parser) reference(text, space string) *node {
	if k := kindOf(text); k.isPrimitive() {
		return unnamed(k)
	}
	n := p.nodeFor(nameIn(space, text))
	if n.kind != kindUndefined {
		return n
	}
	// The current namespace has no such type. Look in the null namespace, as the Java library does.
	// Since Avro 1.12, a record cannot refer to itself in this way. Enforce that only for new
	// schemas, and not for those that the registry has already stored.
	if plain := p.named[name{simple: text}]; plain != nil && plain.kind != kindUndefined && (p.stored || !plain.isOpen()) {
		return plain
	}
	p.usedEarly = append(p.usedEarly, n)
	return n
}

// isOpen reports whether n is a record whose definition is still being parsed.
func (n *node) isOpen() bool { return len(n.fields) > 0 && n.fields[len(n.fields)-1] == nil }

func (p *parser) nodeFor(full name) *node {
	if p.named[full] == nil {
		p.named[full] = &node{name: full}
	}
	return p.named[full]
}

func (p *parser) definition(k kind, v *jsontree.Value, space string) (*node, error) {
	written, err := required(v, "name", jsontree.String)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", k, err)
	}
	if own := optionalString(v, "namespace"); own != nil {
		space = own.Text
	}
	first := p.nodeFor(nameIn(space, written.Text))
	n := first
	if first.kind != kindUndefined {
		n = &node{name: first.name}
	}
	n.kind = k
	if err := p.fill(n, v); err != nil {
		return nil, fmt.Errorf("%.200s: %w", n, err)
	}
	n.logical = logicalTypeOf(n)
	if n != first && !p.allowConflicts && !sameDefinition(first, n) {
		return nil, fmt.Errorf("the type %q has two different definitions; rename one, or refer to the first by its name", n.name)
	}
	return first, nil
}

func (p *parser) fill(n *node, v *jsontree.Value) error {
	if err := p.checkName(n.name); err != nil {
		return err
	}
	if err := p.fillAliases(n, v); err != nil {
		return err
	}
	n.annotations = annotations{optionalString(v, "doc"), propertiesOf(v, n.kind.reserves)}
	switch n.kind {
	case kindRecord:
		return p.fillRecord(n, v)
	case kindEnum:
		return p.fillEnum(n, v)
	}
	size, ok := v.Get("size").Int(32)
	if !ok || size < 0 || size > maxFixedBytes {
		return errors.New(`"size" must be a whole number of bytes below 2 GiB, without quotes`)
	}
	n.size = int(size)
	return nil
}

func (p *parser) fillAliases(n *node, v *jsontree.Value) error {
	texts, err := p.aliases(v)
	if err != nil {
		return err
	}
	for _, text := range texts {
		alias := nameIn(n.name.space, text)
		if err := p.checkIdentifier("alias", alias.simple); err != nil {
			return err
		}
		// The alias ".A" has no namespace. But the Java library prints it as "A", so in the stored
		// schema it inherits the type's namespace. Do the same here, because new versions of the
		// schema are compared with the stored one.
		if alias.space == "" {
			alias.space = n.name.space
		}
		// Count the namespace's length toward the parsing limit, because sorting the aliases builds
		// their full names.
		p.meter.Add(len(alias.space) / nameBytesPerStep)
		n.aliases = append(n.aliases, alias)
	}
	return nil
}

func (p *parser) fillEnum(n *node, v *jsontree.Value) (err error) {
	n.symbols, err = requiredNames(v, "symbols")
	if err != nil {
		return err
	}
	n.positions = make(map[string]int, len(n.symbols))
	for i, symbol := range n.symbols {
		if err := p.place(n, "symbol", symbol, i); err != nil {
			return err
		}
	}
	n.defaultSymbol = optionalString(v, "default")
	if n.defaultSymbol != nil && !n.hasSymbol(n.defaultSymbol.Text) && !p.stored {
		return fmt.Errorf("the default %.100q is not one of the symbols", n.defaultSymbol.Text)
	}
	return nil
}

// place records the position of a record field or enum symbol. It refuses duplicate and invalid
// names.
func (p *parser) place(n *node, what, text string, position int) error {
	if _, repeated := n.positions[text]; repeated {
		return fmt.Errorf("the %s %q occurs twice", what, text)
	}
	n.positions[text] = position
	return p.checkIdentifier(what, text)
}

// sameDefinition reports whether two definitions describe the same type. Like the Java library, it
// ignores docs, aliases and an enum's default.
func sameDefinition(a, b *node) bool {
	return a.kind == b.kind &&
		!a.isOpen() &&
		a.size == b.size &&
		sameJSON(a.properties, b.properties) &&
		slices.Equal(a.symbols, b.symbols) &&
		slices.EqualFunc(a.fields, b.fields, sameField) &&
		slices.EqualFunc(a.branches, b.branches, sameType) &&
		sameType(a.element, b.element)
}

// sameType reports whether two types are equal. Named types are compared by pointer, because each
// name has exactly one node.
func sameType(a, b *node) bool {
	return a == b || a.kind != kindUndefined && !a.kind.isNamed() && sameDefinition(a, b)
}

func sameField(a, b *field) bool {
	return a.name == b.name &&
		a.order == b.order &&
		sameType(a.typ, b.typ) &&
		sameJSON(a.defaultValue, b.defaultValue) &&
		sameJSON(a.properties, b.properties)
}

func sameJSON(a, b *jsontree.Value) bool {
	if a == nil || b == nil {
		return a == b
	}
	sorted := jsontree.Style{SortKeys: true, BigDecimal: true}
	return a.Print(sorted) == b.Print(sorted)
}
