package avro

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"gregor/internal/registry/jsontree"
)

// maxFixedBytes is the length of Java's longest array.
const maxFixedBytes = math.MaxInt32 - 8

// reference returns the type that a name means. For an unknown name it returns the node that a later definition fills.
func (p *parser) reference(text, space string) *node {
	if k := kindOf(text); k.isPrimitive() {
		return unnamed(k)
	}
	n := p.nodeFor(nameIn(space, text))
	if n.kind != kindUndefined {
		return n
	}
	// Java then tries the name without a namespace; since 1.12, only among the definitions that have ended.
	if plain := p.named[name{simple: text}]; plain != nil && plain.kind != kindUndefined && (p.stored || !plain.isOpen()) {
		return plain
	}
	p.usedEarly = append(p.usedEarly, n)
	return n
}

// isOpen reports whether the parser is inside the definition of a record.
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
		// Java prints ".A" as "A". So in the stored text, which later versions are compared with, it is in the type's namespace.
		if alias.space == "" {
			alias.space = n.name.space
		}
		p.meter.Add(len(alias.space) / nameBytesPerStep) // Sorting writes out the full names.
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

// place records the position of a field or a symbol.
func (p *parser) place(n *node, what, text string, position int) error {
	if _, repeated := n.positions[text]; repeated {
		return fmt.Errorf("the %s %q occurs twice", what, text)
	}
	n.positions[text] = position
	return p.checkIdentifier(what, text)
}

// sameDefinition ignores docs, aliases and the default of an enum, as Java does.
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

// sameType does not enter named types, because each name has one node.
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
