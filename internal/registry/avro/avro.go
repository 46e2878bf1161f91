package avro

import (
	"cmp"
	"fmt"
	"strings"

	"gregor/internal/registry/schema"
)

type parsed struct {
	root *node
	// imported contains the top-level type of each imported schema. When this schema is printed,
	// these types appear only by name. Types that are nested inside an import are printed in full,
	// as in Confluent's registry.
	imported []*node
	text     string
}

// Parse parses an Avro schema. The schema may use any named type that one of source.Imports
// defines. The name of an import need not match the name of a type.
func Parse(source schema.Source) (schema.Parsed, error) {
	p := parser{named: map[name]*node{}, allowConflicts: source.Stored, meter: cmp.Or(source.Meter, new(schema.Meter))}
	s := &parsed{}
	for _, imported := range source.Imports {
		root, err := p.document(imported.Text, true)
		if err != nil {
			return nil, fmt.Errorf("in the reference %.100q: %w", imported.Name, err)
		}
		s.imported = append(s.imported, root)
	}
	var err error
	s.root, err = p.document(source.Text, source.Stored)
	if err != nil {
		return nil, err
	}
	s.text, err = newPrinter(s.imported).text(s.root)
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (s *parsed) Type() schema.Type { return schema.Avro }

func (s *parsed) Name() string {
	if s.root.kind != kindRecord {
		return ""
	}
	return s.root.name.String()
}

func (s *parsed) Text() string { return s.text }

func (s *parsed) Normalized() (string, error) {
	p := newPrinter(s.imported)
	p.form = normalForm
	return p.text(s.root)
}

// Formatted supports two formats. "resolved" inlines all referenced types. "comparable" also sorts
// everything whose order has no meaning. Unlike Normalized, it keeps all docs and defaults
// unchanged, so equal results mean equal schemas.
func (s *parsed) Formatted(format string) (string, bool, error) {
	p := newPrinter(nil)
	switch strings.ToLower(format) {
	case "resolved":
	case "comparable":
		p.form = comparableForm
	default:
		return "", false, nil
	}
	text, err := p.text(s.root)
	return text, true, err
}
