package protobuf

import (
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

// encoder converts JSON to Protobuf data, with the fields in number order. It records only its
// first error.
type encoder struct {
	symbols   *symbols
	isNatural bool
	path      []string // the keys and indexes that lead to the current value
	depth     int
	err       error
}

func (p *parsed) Encode(json []byte, message string) (data []byte, indexes []int, err error) {
	return p.encode(json, message, false)
}

func (p *parsed) encode(json []byte, message string, isNatural bool) (data []byte, indexes []int, err error) {
	m, indexes, err := p.messageNamed(message)
	if err != nil {
		return nil, nil, err
	}
	if len(json) > schema.MaxDecodedBytes {
		return nil, nil, fmt.Errorf("the record has more than %d bytes as JSON", schema.MaxDecodedBytes)
	}
	document, err := jsontree.Parse(string(json), jsontree.Syntax{NonFinite: true})
	if err != nil {
		return nil, nil, fmt.Errorf("the record is not JSON: %w", err)
	}
	e := encoder{symbols: p.symbols, isNatural: isNatural, path: []string{m.String()}}
	data = e.message(m, naturalFormOf(m, nil), document)
	if e.err != nil {
		return nil, nil, e.err
	}
	if data == nil {
		data = []byte{} // nil would turn an empty message into a tombstone
	}
	return data, indexes, nil
}

func (e *encoder) failf(format string, args ...any) {
	if e.err == nil {
		e.err = fmt.Errorf("%.500s: %w", strings.Join(e.path, "."), fmt.Errorf(format, args...))
	}
}

// check records err, and reports whether the encoder is still without an error.
func (e *encoder) check(err error) bool {
	if err != nil {
		e.failf("%w", err)
	}
	return e.err == nil
}

func (e *encoder) failExpecting(what any, found *jsontree.Value) {
	if e.err == nil {
		e.failf("expected %v, but found %.60s", what, found.Print(jsontree.Style{BigDecimal: true}))
	}
}

func (e *encoder) expect(kind jsontree.Kind, v *jsontree.Value) {
	if !v.Is(kind) {
		e.failExpecting(kind, v)
	}
}

// at calls encode with step appended to the path that errors report. It does nothing after an
// error.
func (e *encoder) at(step string, encode func()) {
	if e.err == nil {
		e.path = append(e.path, step)
		encode()
		e.path = e.path[:len(e.path)-1]
	}
}

// message encodes a value of m. form is the natural form of m, or nil.
func (e *encoder) message(m *message, form naturalForm, v *jsontree.Value) []byte {
	e.depth++
	defer func() { e.depth-- }()
	if e.depth > schema.MaxDepth {
		e.failf("the data is nested deeper than %d levels", schema.MaxDepth)
	}
	if e.isNatural && form != nil {
		return e.natural(m, form, v)
	}
	if special := wellKnown(m); special != nil {
		return e.wellKnown(special, v)
	}
	e.expect(jsontree.Object, v)
	return e.members(m, v.Members)
}

func (e *encoder) members(m *message, members []jsontree.Member) []byte {
	values := e.match(m, members)
	for _, s := range m.layout().required {
		if values[s] == nil {
			e.failf("the required field %s is missing", s.name)
		}
	}
	var out []byte
	for _, s := range slices.SortedFunc(maps.Keys(values), compareSlots) {
		e.at(s.name, func() { out = e.appendField(out, s, values[s]) })
	}
	return out
}

// match maps the members of a JSON object to the fields of m. It skips a null member, unless the
// field's type can hold null, as google.protobuf.Value can.
func (e *encoder) match(m *message, members []jsontree.Member) map[*slot]*jsontree.Value {
	values := map[*slot]*jsontree.Value{}
	chosen := map[*oneof]*slot{}
	for _, member := range members {
		switch s := m.layout().byName[member.Key]; {
		case s == nil && member.Key == mayAlsoBeKey && e.isNatural:
			e.failf("the type of this record is uncertain; remove the member %q to write it as this type, "+
				"or copy its bytes with gregor consume --value-as base64 --output json", mayAlsoBeKey)
		case s == nil:
			e.failf("the message %s has no field %.100q", m, member.Key)
		case member.Value.Is(jsontree.Null) && !s.hasNullAsValue():
		case values[s] != nil:
			e.failf("the field %s is set under both its names", s.name)
		case s.oneof != nil && chosen[s.oneof] != nil:
			e.failf("the fields %s and %s share the oneof %s; set only one of them", chosen[s.oneof].name, s.name, s.oneof.name)
		default:
			values[s] = member.Value
			chosen[s.oneof] = s
		}
	}
	return values
}

func (e *encoder) appendField(out []byte, s *slot, v *jsontree.Value) []byte {
	switch {
	case s.entry != nil:
		return e.appendEntries(out, s, v)
	case s.isRepeated():
		return e.appendItems(out, s, v)
	}
	return s.appendSingle(out, e.single(s, v))
}

func (s *slot) appendSingle(out []byte, d datum) []byte {
	if s.omitsZero && d.raw == 0 && len(d.bytes) == 0 {
		return out
	}
	return s.appendTo(out, d)
}

func (e *encoder) appendEntries(out []byte, s *slot, v *jsontree.Value) []byte {
	e.expect(jsontree.Object, v)
	key, value := s.entry.layout().byNumber[1], s.entry.layout().byNumber[2]
	for _, member := range v.Members {
		e.at(member.Key, func() {
			entry := key.appendTo(nil, e.single(key, jsontree.NewString(member.Key)))
			entry = value.appendTo(entry, e.single(value, member.Value))
			out = s.appendTo(out, datum{bytes: entry})
		})
	}
	return out
}

func (e *encoder) appendItems(out []byte, s *slot, v *jsontree.Value) []byte {
	e.expect(jsontree.Array, v)
	var packed []byte
	for i, item := range v.Items {
		e.at(strconv.Itoa(i), func() {
			d := e.single(s, item)
			if s.isPacked {
				packed = s.appendValue(packed, d)
			} else {
				out = s.appendTo(out, d)
			}
		})
	}
	if packed == nil {
		return out
	}
	return protowire.AppendBytes(protowire.AppendTag(out, protowire.Number(s.number), protowire.BytesType), packed)
}

func (e *encoder) single(f *slot, v *jsontree.Value) datum {
	switch {
	case f.typ.message != nil:
		return datum{bytes: e.message(f.typ.message, f.form, v)}
	case f.typ.fullName == nullValueName && v.Is(jsontree.Null):
		return datum{}
	case f.typ.written == "string":
		// Like Confluent's producer, take a number or a boolean as its text.
		if !v.Is(jsontree.Number) && !v.Is(jsontree.Bool) {
			e.expect(jsontree.String, v)
		}
		return datum{bytes: []byte(textOf(v))}
	case f.typ.written == "bytes":
		return datum{bytes: e.bytes(v)}
	case !f.isPackable():
		e.failf("the field has the unknown type %s", f.typ.written)
	}
	raw, ok := f.typ.parse(textOf(v), 10)
	if !ok {
		e.failExpecting("a value of "+describedType{f.field}.String(), v)
	}
	return datum{raw: raw}
}

func textOf(v *jsontree.Value) string {
	if v.Is(jsontree.Bool) {
		return strconv.FormatBool(v.Bool)
	}
	return v.Text
}

// bytes decodes a base64 string. It accepts the standard and the URL-safe alphabet, with or without
// padding.
func (e *encoder) bytes(v *jsontree.Value) []byte {
	alphabet := base64.RawStdEncoding
	if strings.ContainsAny(v.Text, "-_") {
		alphabet = base64.RawURLEncoding
	}
	data, err := alphabet.DecodeString(strings.TrimRight(v.Text, "="))
	if err != nil || !v.Is(jsontree.String) {
		e.failExpecting("bytes in base64", v)
	}
	return data
}
