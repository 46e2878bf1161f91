package protobuf

import "cmp"

// layout is what reading and writing a message needs. With it their work depends on the data, not on the number of fields.
type layout struct {
	byNumber map[int]*slot
	byName   map[string]*slot // also by the JSON name
	// alwaysShown are the fields that JSON has even if they are not set, and those that must be set.
	alwaysShown []*slot
	required    []*slot
}

// slot is a field with what its options and its file say about its encoding.
type slot struct {
	*field
	jsonName     string
	defaultValue datum
	isPacked     bool
	omitsZero    bool
	needsUTF8    bool
}

// layout leaves out the fields that no record can have: those with an invalid number, or with that of an earlier field.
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

// defaultBytes gives back the bytes that the scanner has read as characters.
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
