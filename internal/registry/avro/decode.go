package avro

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"unicode/utf8"

	"gregor/internal/base/javafloat"
	"gregor/internal/base/words"
	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

// Decode converts Avro data to Avro's JSON encoding. As in Confluent's serializers, the top-level
// value has two exceptions: bytes have no length prefix, and a union's value is not wrapped in an
// object.
func (s *parsed) Decode(data []byte, _ []int) ([]byte, error) {
	d := decoder{rest: data}
	switch s.root.kind {
	case kindBytes:
		d.bytes(int64(len(data)))
	case kindUnion:
		d.value(choose(&d, s.root, s.root.branches), 0)
	default:
		d.value(s.root, 0)
	}
	if d.hasRoom(0) && len(d.rest) > 0 {
		d.fail("the value is followed by %s", words.Count(len(d.rest), "byte"))
	}
	if d.err != nil {
		return nil, fmt.Errorf("the data cannot be read with its Avro schema: %w", d.err)
	}
	return d.out, nil
}

// decoder converts Avro data to JSON. It stops reading at its first error.
//
// A null or an empty record occupies no input bytes, so the input length does not bound the work.
// The limit on the output does, because every value produces output.
type decoder struct {
	rest []byte
	out  []byte
	err  error
}

// value decodes one value of type n. depth is the number of enclosing objects and arrays in the
// output.
func (d *decoder) value(n *node, depth int) {
	if !d.hasRoom(0) {
		return
	}
	switch n.kind {
	case kindNull:
		d.out = append(d.out, "null"...)
	case kindBoolean:
		d.boolean()
	case kindInt, kindLong:
		d.integer(n.kind)
	case kindFloat:
		d.out = javafloat.AppendJSON(d.out, float64(math.Float32frombits(uint32(d.littleEndian(4)))), 32)
	case kindDouble:
		d.out = javafloat.AppendJSON(d.out, math.Float64frombits(d.littleEndian(8)), 64)
	case kindString:
		d.string()
	case kindBytes:
		d.bytes(d.long())
	case kindFixed:
		d.bytes(int64(n.size))
	case kindEnum:
		d.out = jsontree.AppendString(d.out, choose(d, n, n.symbols))
	case kindUnion:
		d.union(n, depth+1)
	case kindRecord:
		d.record(n, depth+1)
	case kindArray:
		d.blocks(n, '[', ']', depth+1)
	case kindMap:
		d.blocks(n, '{', '}', depth+1)
	}
}

func (d *decoder) union(n *node, depth int) {
	branch := choose(d, n, n.branches)
	if d.err != nil || branch.kind == kindNull {
		d.value(branch, depth)
		return
	}
	d.open('{', depth)
	d.member(branch.name.String(), branch, depth)
	d.close('}')
}

func (d *decoder) record(n *node, depth int) {
	d.open('{', depth)
	for _, f := range n.fields {
		d.member(f.name, f.typ, depth)
		if d.err != nil {
			d.err = inField(f, d.err)
			return
		}
	}
	d.close('}')
}

func (d *decoder) blocks(n *node, opening, closing byte, depth int) {
	d.open(opening, depth)
	for count := d.blockCount(); count > 0 && d.hasRoom(count); count = d.blockCount() {
		for ; count > 0 && d.err == nil; count-- {
			if n.kind == kindMap {
				d.string()
				d.out = append(d.out, ':')
			}
			d.value(n.element, depth)
			d.out = append(d.out, ',')
		}
	}
	d.close(closing)
}

func (d *decoder) blockCount() uint64 {
	count := d.long()
	if count >= 0 {
		return uint64(count)
	}
	d.long() // a negative count is followed by the block's byte size, which is not needed
	return -uint64(count)
}

func (d *decoder) open(bracket byte, depth int) {
	if depth > schema.MaxDepth {
		d.fail("values are nested more than %d deep", schema.MaxDepth)
	}
	d.out = append(d.out, bracket)
}

func (d *decoder) member(key string, typ *node, depth int) {
	d.out = jsontree.AppendString(d.out, key)
	d.out = append(d.out, ':')
	d.value(typ, depth)
	d.out = append(d.out, ',')
}

// close ends an object or array, and removes the comma after its last element.
func (d *decoder) close(bracket byte) {
	if last := len(d.out) - 1; d.out[last] == ',' {
		d.out = d.out[:last]
	}
	d.out = append(d.out, bracket)
}

func (d *decoder) boolean() {
	b := d.littleEndian(1)
	if b > 1 {
		d.fail("the byte %d is not a boolean", b)
	}
	d.out = strconv.AppendBool(d.out, b == 1)
}

func (d *decoder) integer(k kind) {
	n := d.long()
	if k == kindInt && n != int64(int32(n)) {
		d.fail("%d is too large for an int", n)
	}
	d.out = strconv.AppendInt(d.out, n, 10)
}

func (d *decoder) string() {
	d.out = jsontree.AppendString(d.out, string(d.take(d.long())))
}

// bytes converts the given number of input bytes to a JSON string. Each byte becomes one code
// point: 0xE9 becomes U+00E9.
func (d *decoder) bytes(size int64) {
	var text []byte
	for _, b := range d.take(size) {
		text = utf8.AppendRune(text, rune(b))
	}
	d.out = jsontree.AppendString(d.out, string(text))
}

// choose reads an index, and returns the enum symbol or union branch at that index.
func choose[T any](d *decoder, n *node, choices []T) (chosen T) {
	i := d.long()
	if i < 0 || i >= int64(len(choices)) {
		d.fail("the %s has nothing at the index %d", n, i)
		return chosen
	}
	return choices[i]
}

func (d *decoder) long() int64 {
	n, size := binary.Varint(d.rest)
	switch {
	case size == 0:
		d.fail("the data ends too early")
	case size < 0:
		d.fail("a number has more than 64 bits")
	default:
		d.rest = d.rest[size:]
	}
	return n
}

func (d *decoder) littleEndian(size int64) uint64 {
	var padded [8]byte
	copy(padded[:], d.take(size))
	return binary.LittleEndian.Uint64(padded[:])
}

func (d *decoder) take(size int64) []byte {
	if size < 0 || size > int64(len(d.rest)) {
		d.fail("a value has the length %d, with %s left", size, words.Count(len(d.rest), "byte"))
	}
	if !d.hasRoom(uint64(size)) {
		return nil
	}
	taken := d.rest[:size]
	d.rest = d.rest[size:]
	return taken
}

// hasRoom reports whether decoding has not failed and the output may grow by the given number of
// bytes. If the output would be too large, it sets d.err.
func (d *decoder) hasRoom(bytes uint64) bool {
	if d.err == nil && uint64(len(d.out))+bytes > schema.MaxDecodedBytes {
		d.fail("the JSON would be larger than %s", words.Size(schema.MaxDecodedBytes))
	}
	return d.err == nil
}

func (d *decoder) fail(format string, args ...any) {
	if d.err == nil {
		d.err = mismatchf(format, args...)
	}
}
