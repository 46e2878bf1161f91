package protobuf

import (
	"encoding/base64"
	"fmt"
	"slices"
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

// DecodeNatural differs from Decode in that integers of 64 bits are numbers. It also leaves out an
// unset field that has presence, because encoding the field's default would set the field.
func (p *parsed) DecodeNatural(data []byte, indexes []int) ([]byte, error) {
	return p.decode(data, indexes, true)
}

func (p *parsed) decode(data []byte, indexes []int, isNatural bool) ([]byte, error) {
	m, err := p.messageAt(indexes)
	if err != nil {
		return nil, err
	}
	d := decoder{symbols: p.symbols, isNatural: isNatural}
	d.message(m, []datum{{bytes: data}})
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

func (d *decoder) message(m *message, parts []datum) {
	d.depth++
	if special := wellKnown(m); special != nil {
		d.wellKnown(special, d.split(special, parts))
	} else {
		d.write("{")
		d.members(m, parts)
		d.write("}")
	}
	d.depth--
}

func (d *decoder) members(m *message, parts []datum) {
	found := d.split(m, parts)
	shown := slices.AppendSeq(slices.Clone(m.layout().alwaysShown), slotsOf(found))
	slices.SortFunc(shown, compareSlots)
	for _, s := range slices.Compact(shown) {
		values := valuesOf(found, s.number)
		if s.label == required && len(values) == 0 {
			d.failf("the data lacks the required field %s", place{m, s.field})
		}
		if d.hasFailed() {
			return
		}
		if d.isNatural && len(values) == 0 && s.label == optional {
			continue
		}
		d.key(s.jsonName)
		d.field(s, values)
	}
}

func (d *decoder) field(s *slot, values []datum) {
	switch {
	case s.entry != nil:
		d.entries(s.entry, values)
	case s.isRepeated():
		d.write("[")
		for one := range slices.Chunk(values, 1) {
			d.separate()
			d.single(s, one)
		}
		d.write("]")
	default:
		d.single(s, values)
	}
}

// entries writes a map field as a JSON object, in the order of the data. If a key occurs twice, the
// last value wins.
func (d *decoder) entries(entry *message, values []datum) {
	var all [][]datum
	for one := range slices.Chunk(values, 1) {
		all = append(all, d.split(entry, one))
	}
	keyOf := func(found []datum) string {
		key := lastOf(valuesOf(found, 1))
		if s := entry.fields[0].typ.scalar(); s.encoding != asBytes {
			return s.formatInteger(key.raw)
		}
		return string(key.bytes)
	}
	d.write("{")
	for _, same := range groupBy(all, keyOf) {
		d.key(keyOf(same[0]))
		d.single(entry.layout().byNumber[2], valuesOf(same[len(same)-1], 2))
	}
	d.write("}")
}

func (d *decoder) single(s *slot, values []datum) {
	switch {
	case d.hasFailed():
	case s.typ.message != nil:
		d.message(s.typ.message, values)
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
		d.write(kind.formatInteger(v.raw))
	}
}
