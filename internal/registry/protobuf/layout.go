package protobuf

import (
	"cmp"
	"slices"

	"gregor/internal/registry/jsontree"
)

// layout indexes the fields of a message for encoding and decoding, so that the work depends on the
// size of the data and not on the number of declared fields.
type layout struct {
	byNumber map[int]*slot
	byName   map[string]*slot // keyed by both the field name and the JSON name
	// alwaysShown lists the fields that appear in the JSON even if they are unset, and the required
	// fields, by number.
	alwaysShown []*slot
	// naturallyShown is the same for natural JSON, which leaves out the unset fields that have
	// presence. Skipping those one by one would be work that no limit on the output bounds.
	naturallyShown []*slot
	required       []*slot
	generatedTypes int // the number of nested types that a compiler adds for maps and groups
}

// slot is a field together with the encoding details derived from its options and its file's
// syntax.
type slot struct {
	*field
	key          []byte // the JSON name in quotes, and a colon
	defaultValue datum
	form         naturalForm // nil unless the type of the field has one
	omitsZero    bool
}

// layout returns the layout of m, which is built on first use. It omits fields that cannot occur in
// a record, because their number is invalid or is used by an earlier field.
func (m *message) layout() *layout {
	m.layoutOnce.Do(func() {
		l := &layout{byNumber: map[int]*slot{}, byName: map[string]*slot{}}
		for _, f := range m.allFields() {
			if 0 < f.number && f.number <= maxFieldNumber && l.byNumber[f.number] == nil {
				l.add(m, f)
			}
			if f.keyType != "" || f.isGroup {
				l.generatedTypes++
			}
		}
		slices.SortFunc(l.alwaysShown, compareSlots)
		l.naturallyShown = slices.DeleteFunc(slices.Clone(l.alwaysShown), func(s *slot) bool { return s.presence == optional })
		m.lazyLayout = l
	})
	return m.lazyLayout
}

func (l *layout) add(m *message, f *field) {
	isProto3 := m.file.syntax == proto3
	jsonName := cmp.Or(f.options.standard("json_name").text, camelCase(f.name))
	s := &slot{
		field:        f,
		key:          append(jsontree.AppendString(nil, jsonName), ':'),
		defaultValue: f.parseDefault(m.file),
		omitsZero:    f.presence == "" && f.oneof == nil && f.typ.message == nil && !m.isMapEntry,
	}
	if isProto3 || s.omitsZero {
		s.defaultValue = datum{}
	}
	if f.typ.message != nil {
		s.form = naturalFormOf(f.typ.message, f.options)
	}
	l.byNumber[f.number] = s
	l.byName[jsonName] = s
	l.byName[f.name] = cmp.Or(l.byName[f.name], s)
	hasPresence := f.oneof != nil || f.typ.scalar().encoding == notScalar || isProto3 && f.label == optional
	if !hasPresence || f.isRepeated() || f.presence == required {
		l.alwaysShown = append(l.alwaysShown, s)
	}
	if f.presence == required {
		l.required = append(l.required, s)
	}
}

func (f *field) parseDefault(of *file) datum {
	text := f.options.standard("default").text
	switch {
	case f.typ.written == "string":
		return datum{bytes: []byte(text)}
	case f.typ.written == "bytes":
		return datum{bytes: of.dialect.bytesOf(text)}
	case text == "" && f.typ.enum != nil && len(f.typ.enum.constants) > 0:
		return datum{raw: uint64(f.typ.enum.first().number)}
	}
	raw, _ := f.typ.parse(text, 0)
	return datum{raw: raw}
}

// first returns the constant that is the default of an enum, which must have constants. That is 0
// in an open enum, even if normalization has sorted a negative constant before it.
func (e *enum) first() *constant {
	if zero := e.byNumber[0]; e.isOpen && zero != nil {
		return zero
	}
	return e.constants[0]
}

// camelCase turns a_b into aB.
func camelCase(name string) string {
	var out []byte
	for i, c := range []byte(name) {
		if isLower(c) && i > 0 && name[i-1] == '_' {
			c -= 'a' - 'A'
		}
		if c != '_' {
			out = append(out, c)
		}
	}
	return string(out)
}
