package protobuf

import "cmp"

// layout indexes the fields of a message for encoding and decoding, so that the work depends on the
// size of the data and not on the number of declared fields.
type layout struct {
	byNumber map[int]*slot
	byName   map[string]*slot // keyed by both the field name and the JSON name
	// alwaysShown lists the fields that appear in the JSON even if they are unset, and the required
	// fields.
	alwaysShown []*slot
	required    []*slot
}

// slot is a field together with the encoding details derived from its options and its file's
// syntax.
type slot struct {
	*field
	jsonName     string
	defaultValue datum
	isPacked     bool
	omitsZero    bool
	needsUTF8    bool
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
		}
		m.lazyLayout = l
	})
	return m.lazyLayout
}

func (l *layout) add(m *message, f *field) {
	isProto3 := m.file.syntax == proto3
	packed := f.options.get("packed")
	s := &slot{
		field:        f,
		jsonName:     cmp.Or(f.options.get("json_name").text, camelCase(f.name)),
		defaultValue: f.parseDefault(),
		isPacked:     f.isPackable() && (packed.isTrue() || isProto3 && !packed.isPresent()),
		omitsZero:    f.label == "" && f.oneof == nil && f.typ.message == nil && !m.isMapEntry,
		needsUTF8:    isProto3,
	}
	if isProto3 {
		s.defaultValue = datum{}
	}
	l.byNumber[f.number] = s
	l.byName[s.jsonName] = s
	l.byName[f.name] = cmp.Or(l.byName[f.name], s)
	hasPresence := f.oneof != nil || f.typ.scalar().encoding == notScalar || isProto3 && f.label == optional
	if !hasPresence || f.isRepeated() || f.label == required {
		l.alwaysShown = append(l.alwaysShown, s)
	}
	if f.label == required {
		l.required = append(l.required, s)
	}
}

func (f *field) parseDefault() datum {
	text := f.options.get("default").text
	switch {
	case f.typ.written == "string":
		return datum{bytes: []byte(text)}
	case f.typ.written == "bytes":
		return datum{bytes: defaultBytes(text)}
	case text == "" && f.typ.enum != nil && len(f.typ.enum.constants) > 0:
		return datum{raw: uint64(f.typ.enum.constants[0].number)}
	}
	raw, _ := f.typ.parse(text, 0)
	return datum{raw: raw}
}

// defaultBytes converts the default of a bytes field to bytes. The scanner has decoded escapes such
// as \xFF as code points, so each code point up to 0xFF becomes one byte.
func defaultBytes(text string) []byte {
	var out []byte
	for _, r := range text {
		if r <= 0xFF {
			out = append(out, byte(r))
		} else {
			out = append(out, string(r)...)
		}
	}
	return out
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
