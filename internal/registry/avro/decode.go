package avro

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"

	"gregor/internal/base/javafloat"
	"gregor/internal/base/words"
	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

// Decode converts Avro data to Avro's JSON encoding. As in Confluent's serializers, the top-level
// value has two exceptions: bytes have no length prefix, and a union's value is not wrapped in an
// object. Bytes after the value are ignored, because some producers send their whole buffer.
func (s *parsed) Decode(data []byte, _ []int) ([]byte, error) {
	return s.read(data).result()
}

// DecodeWhole is like Decode, but refuses bytes after the value. s must be a result of [Parse].
func DecodeWhole(s schema.Parsed, data []byte) ([]byte, error) {
	d := s.(*parsed).read(data)
	d.expectEnd()
	return d.result()
}

func (s *parsed) read(data []byte) *decoder {
	d := s.newDecoder(data)
	if s.root.kind == kindUnion {
		d.value(choose(d, s.root, s.root.branches), 0)
	} else {
		d.value(s.root, 0)
	}
	return d
}

// restOfLongBytes is what remains of a 64-bit integer after a magic byte and a schema id.
const restOfLongBytes = 3

// DecodeNatural converts Avro data to natural JSON. A value that has no natural form is written so
// that EncodeNatural restores it.
//
// Bytes after the value are ignored, unless the data has exactly three bytes. The callers guess
// whether a record has a schema, and a plain 64-bit integer above 2^24 looks like a small schema id
// with three bytes of data. Unread bytes are the only sign that such a guess is wrong.
func (s *parsed) DecodeNatural(data []byte, _ []int) ([]byte, error) {
	d := s.newDecoder(data)
	d.natural = true
	d.value(s.root, 0)
	if len(data) == restOfLongBytes {
		d.expectEnd()
	}
	return d.result()
}

func (s *parsed) newDecoder(data []byte) *decoder {
	const bytesPerField = 24 // a usual name, its punctuation, and the growth of a number
	expectedBytes := min(len(data)+bytesPerField*(1+len(s.root.fields)), 64<<10)
	return &decoder{rest: data, out: make([]byte, 0, expectedBytes), unprefixed: s.root.kind == kindBytes}
}

func (d *decoder) expectEnd() {
	if len(d.rest) > 0 {
		d.fail("the value is followed by %s", words.Count(len(d.rest), "byte"))
	}
}

func (d *decoder) result() ([]byte, error) {
	if !d.hasRoom(0) {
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

	natural    bool
	unprefixed bool // true if the whole schema is "bytes", which then have no length prefix
}

// value decodes one value of type n. depth is the number of enclosing objects and arrays in the
// output.
func (d *decoder) value(n *node, depth int) {
	switch {
	case !d.hasRoom(0):
	case d.natural && n.logical != nil:
		d.logical(n, depth)
	default:
		d.underlying(n, depth)
	}
}

// underlying is like value, but ignores the logical type of n.
func (d *decoder) underlying(n *node, depth int) {
	switch n.kind {
	case kindNull:
		d.out = append(d.out, "null"...)
	case kindBoolean:
		d.boolean()
	case kindInt, kindLong:
		d.out = strconv.AppendInt(d.out, d.integer(n.kind), 10)
	case kindFloat:
		d.out = javafloat.AppendJSON(d.out, float64(math.Float32frombits(uint32(d.littleEndian(4)))), 32)
	case kindDouble:
		d.out = javafloat.AppendJSON(d.out, math.Float64frombits(d.littleEndian(8)), 64)
	case kindString:
		d.string()
	case kindBytes, kindFixed:
		d.bytes(d.content(n))
	case kindEnum:
		d.out = jsontree.AppendString(d.out, choose(d, n, n.symbols))
	case kindUnion:
		d.union(n, depth)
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
	if d.natural && d.bare(n, branch, depth) {
		return
	}
	d.open('{', depth+1)
	d.member(branch.name.String(), branch, depth+1)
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

func (d *decoder) key(key string) {
	d.out = jsontree.AppendString(d.out, key)
	d.out = append(d.out, ':')
}

func (d *decoder) member(key string, typ *node, depth int) {
	d.key(key)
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

func (d *decoder) integer(k kind) int64 {
	n := d.long()
	if !k.holds(n) {
		d.fail("%d is too large for an int", n)
	}
	return n
}

func (d *decoder) string() {
	d.out = jsontree.AppendString(d.out, d.take(d.long()))
}

// content reads a value of the type n, which is bytes or fixed.
func (d *decoder) content(n *node) []byte {
	switch {
	case n.kind == kindFixed:
		return d.take(int64(n.size))
	case d.unprefixed:
		return d.take(int64(len(d.rest)))
	}
	return d.take(d.long())
}

// bytes writes data as a JSON string. Each byte becomes one code point: 0xE9 becomes U+00E9.
// Natural JSON also escapes the control characters that JSON allows, so that people see them.
func (d *decoder) bytes(data []byte) {
	d.out = append(d.out, '"')
	for _, b := range data {
		if d.natural && 0x7F <= b && b <= 0x9F {
			d.out = jsontree.AppendEscape(d.out, b)
		} else {
			d.out = jsontree.AppendRune(d.out, rune(b))
		}
	}
	d.out = append(d.out, '"')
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
