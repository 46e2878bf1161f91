package protobuf

import (
	"encoding/base64"
	"fmt"
	"unicode/utf8"

	"gregor/internal/base/javafloat"
	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

// decoder converts Protobuf data to JSON as kafka-protobuf-console-consumer does: in field number
// order, with the defaults of unset fields, and without unknown fields and extensions. It stops
// reading at its first error.
type decoder struct {
	symbols   *symbols
	isNatural bool // print values as people write them; see [parsed.DecodeNatural]
	wire      wireReader
	out       []byte
	depth     int
	err       error
}

func (p *parsed) Decode(data []byte, indexes []int) ([]byte, error) {
	return p.decode(data, indexes, false)
}

func (p *parsed) decode(data []byte, indexes []int, isNatural bool) ([]byte, error) {
	m, others, err := p.messageOf(indexes, data)
	if err != nil {
		return nil, err
	}
	d := decoder{symbols: p.symbols, isNatural: isNatural, out: make([]byte, 0, min(2*len(data)+32, schema.MaxDecodedBytes))}
	if isNatural && len(others) > 0 {
		d.ambiguous(m, others, data)
	} else {
		d.message(m, naturalFormOf(m, nil), []datum{{bytes: data}})
	}
	if d.hasFailed() {
		return nil, d.err
	}
	return d.out, nil
}

func (d *decoder) failf(format string, args ...any) {
	if d.err == nil {
		d.err = fmt.Errorf(format, args...)
	}
}

func (d *decoder) hasFailed() bool {
	if len(d.out) > schema.MaxDecodedBytes {
		d.failf("the record has more than %d bytes as JSON", schema.MaxDecodedBytes)
	}
	return d.err != nil
}

func (d *decoder) split(m *message, parts []datum) (found []datum) {
	if d.err == nil {
		found, d.err = d.wire.split(m, parts, d.depth)
	}
	return found
}

func (d *decoder) write(text string)       { d.out = append(d.out, text...) }
func (d *decoder) writeString(text string) { d.out = jsontree.AppendString(d.out, text) }

// separate writes a comma, unless an object or an array has just begun.
func (d *decoder) separate() {
	if last := d.out[len(d.out)-1]; last != '{' && last != '[' {
		d.write(",")
	}
}

func (d *decoder) key(name string) {
	d.separate()
	d.writeString(name)
	d.write(":")
}

// message prints a value of m. form is the natural form of m, or nil.
func (d *decoder) message(m *message, form naturalForm, parts []datum) {
	d.depth++
	switch special := wellKnown(m); {
	case d.isNatural && form != nil:
		d.natural(m, form, parts)
	case special != nil:
		d.wellKnown(special, d.split(special, parts))
	default:
		d.object(m, parts)
	}
	d.depth--
}

func (d *decoder) object(m *message, parts []datum) {
	d.write("{")
	d.members(m, parts)
	d.write("}")
}

// members prints the fields that are set, merged by number with those that are always shown.
func (d *decoder) members(m *message, parts []datum) {
	found, shown := d.split(m, parts), m.layout().alwaysShown
	if d.isNatural {
		shown = m.layout().naturallyShown
	}
	for len(found)+len(shown) > 0 && !d.hasFailed() {
		var s *slot
		if len(found) == 0 || len(shown) > 0 && shown[0].number <= found[0].slot.number {
			s, shown = shown[0], shown[1:]
		} else {
			s = found[0].slot
		}
		count := 0
		for count < len(found) && found[count].slot == s {
			count++
		}
		d.member(m, s, found[:count])
		found = found[count:]
	}
}

func (d *decoder) member(m *message, s *slot, values []datum) {
	if len(values) == 0 && s.presence == required {
		d.failf("the data lacks the required field %s", place{m, s.field})
		return
	}
	d.separate()
	d.out = append(d.out, s.key...)
	d.field(s, values)
}

func (d *decoder) field(s *slot, values []datum) {
	switch {
	case s.entry != nil:
		d.entries(s.entry, values)
	case s.isRepeated():
		d.write("[")
		for one := range itemsOf(values) {
			d.separate()
			d.single(s, []datum{one})
		}
		d.write("]")
	default:
		d.single(s, values)
	}
}

// entries writes a map field as a JSON object, in the order of the data. If a key occurs twice, the
// last value wins.
func (d *decoder) entries(entry *message, values []datum) {
	var keys []string
	latest := map[string][]datum{}
	for one := range itemsOf(values) {
		found := d.split(entry, []datum{one})
		written := lastOf(valuesOf(found, 1))
		key := string(written.bytes)
		if s := entry.fields[0].typ.scalar(); s.encoding != asBytes {
			key = s.formatInteger(written.raw)
		}
		if _, isKnown := latest[key]; !isKnown {
			keys = append(keys, key)
		}
		latest[key] = valuesOf(found, 2)
	}
	d.write("{")
	for _, key := range keys {
		d.key(key)
		d.single(entry.layout().byNumber[2], latest[key])
	}
	d.write("}")
}

func (d *decoder) single(s *slot, values []datum) {
	switch {
	case d.hasFailed():
	case s.typ.message != nil:
		d.message(s.typ.message, s.form, values)
	case len(values) == 0:
		d.scalar(s, s.defaultValue)
	default:
		d.scalar(s, lastOf(values))
	}
}

func (d *decoder) scalar(s *slot, v datum) {
	switch kind := s.typ.scalar(); {
	case s.typ.fullName == nullValueName:
		d.write("null")
	case s.typ.enum != nil && s.typ.enum.constantOf(v) != nil:
		d.writeString(s.typ.enum.constantOf(v).name)
	case kind.encoding == notScalar:
		d.failf("the field %s has the unknown type %s", s.name, s.typ.written)
	case s.typ.written == "bytes":
		d.writeString(base64.StdEncoding.EncodeToString(v.bytes))
	case kind.encoding == asBytes && s.needsUTF8 && !utf8.Valid(v.bytes):
		d.failf("the string in the field %s is not UTF-8", s.name)
	case kind.encoding == asBytes:
		d.writeString(string(v.bytes))
	case kind.isFloat():
		d.out = javafloat.AppendJSON(d.out, kind.float(v.raw), kind.bits)
	case kind.bits == 64 && !d.isNatural:
		d.writeString(kind.formatInteger(v.raw))
	default:
		d.out = kind.appendInteger(d.out, v.raw)
	}
}
