package protobuf

import (
	"cmp"
	"math"
	"slices"
)

// Normalized returns the schema's text in normal form. Names are fully qualified, and declarations
// are sorted wherever their order has no meaning. Messages keep their order, because records refer
// to them by index.
//
// The field options "default" and "json_name" are sorted among the other options, as in Confluent's
// registry. The Text method prints them last instead.
func (p *parsed) Normalized() (string, error) {
	return p.edited(func(f *file) error {
		// f is a fresh copy of the syntax tree, and declareFile must give its definitions their
		// full names. As a side effect, declareFile adds them to a symbol table. Pass a throwaway
		// table, because p.symbols is shared and must not be modified.
		newLinker(newSymbols(nil)).declareFile(f)
		l := newLinker(p.symbols)
		l.avoidsGroups = f.dialect == asConfluent
		l.resolveFile(f)
		if f.dialect == asProtoc {
			f.rewriteOptions(l.sortOptions)
		} else {
			f.rewriteOptions(l.normalizeOptions)
		}
		if err := cmp.Or(l.tooLarge, l.invalid); err != nil {
			return err
		}
		normalizeFile(f)
		return nil
	})
}

func normalizeFile(f *file) {
	if f.syntax == proto2 {
		f.syntax = ""
	}
	f.imports = slices.Compact(slices.Sorted(slices.Values(f.imports)))
	f.publicImports = slices.Compact(slices.Sorted(slices.Values(f.publicImports)))
	f.optionImports = slices.Compact(slices.Sorted(slices.Values(f.optionImports)))
	normalizeScope(&f.scope, f.dialect)
	for _, s := range f.services {
		for _, m := range s.methods {
			m.request.typ.qualify()
			m.response.typ.qualify()
		}
	}
}

func (t *typeName) qualify() {
	if !t.isGroup() {
		t.written = cmp.Or(t.fullName, t.written)
	}
}

// sortConstants sorts the constants of an enum by number. In protoc's dialect the order keeps its
// meaning: the first constant is the default, and the first of several aliases is the name in JSON.
func sortConstants(all []*constant, d dialect) {
	compare := func(a, b *constant) int { return cmp.Compare(a.number, b.number) }
	if d == asConfluent {
		slices.SortStableFunc(all, func(a, b *constant) int { return cmp.Or(compare(a, b), cmp.Compare(a.name, b.name)) })
	} else if len(all) > 0 {
		slices.SortStableFunc(all[1:], compare)
	}
}

func normalizeScope(s *scope, d dialect) {
	s.messages = slices.DeleteFunc(s.messages, func(m *message) bool { return m.isMapEntry })
	for _, m := range s.messages {
		normalizeMessage(m)
	}
	for _, e := range s.enums {
		e.reserved = normalizeRanges(e.reserved)
		sortConstants(e.constants, d)
	}
	s.extends = slices.DeleteFunc(s.extends, func(e *extend) bool { return len(e.fields) == 0 })
	for _, e := range s.extends {
		e.extendee.qualify()
	}
	s.extends = joinExtends(s.extends)
	for _, e := range s.extends {
		normalizeFields(e.fields)
	}
}

// joinExtends merges the extend blocks that extend the same message.
func joinExtends(all []*extend) []*extend {
	var joined []*extend
	for _, same := range groupBy(all, func(e *extend) string { return e.extendee.written }) {
		for _, e := range same[1:] {
			same[0].fields = append(same[0].fields, e.fields...)
		}
		joined = append(joined, same[0])
	}
	return joined
}

func normalizeMessage(m *message) {
	m.reserved = normalizeRanges(m.reserved)
	m.extensions = normalizeRanges(m.extensions)
	normalizeFields(m.fields)
	normalizeFields(m.groups)
	m.oneofs = slices.DeleteFunc(m.oneofs, func(o *oneof) bool { return len(o.fields) == 0 })
	for _, o := range m.oneofs {
		normalizeFields(o.fields)
		normalizeFields(o.groups)
	}
	slices.SortStableFunc(m.oneofs, func(a, b *oneof) int { return compareNumbers(a.fields[0], b.fields[0]) })
	normalizeScope(&m.scope, m.file.dialect)
}

func compareNumbers(a, b *field) int { return cmp.Compare(a.number, b.number) }

func normalizeFields(fields []*field) {
	slices.SortStableFunc(fields, compareNumbers)
	for _, f := range fields {
		switch m := f.typ.message; {
		case f.isGroup:
			normalizeMessage(m)
		case m != nil && m.isMapEntry && f.keyType == "":
			f.label = ""
			f.keyType = m.fields[0].typ.written
			f.typ = m.fields[1].typ
		}
		f.typ.qualify()
	}
}

// normalizeRanges splits reserved or extensions statements into one statement for each span, sorted
// with numbers before names.
func normalizeRanges(all []*ranges) []*ranges {
	var single []*ranges
	for _, r := range all {
		for _, s := range r.spans {
			s.isRange = s.first != s.last
			if s.isName {
				s.first = math.MaxInt32
			}
			single = append(single, &ranges{spans: []span{s}, options: r.options})
		}
	}
	slices.SortStableFunc(single, func(a, b *ranges) int {
		x, y := a.spans[0], b.spans[0]
		return cmp.Or(cmp.Compare(x.first, y.first), cmp.Compare(x.last, y.last), cmp.Compare(x.name, y.name))
	})
	return single
}
