// Package codec reads and writes the fields of Kafka's stored records. The code that gen generates
// is built on it.
package codec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// ErrBadRecord is wrapped by all decoding errors.
var ErrBadRecord = errors.New("bad record")

// Encoder appends Kafka's flexible primitive types.
type Encoder struct{ B []byte }

func (e *Encoder) Int8(v int8)       { e.B = append(e.B, byte(v)) }
func (e *Encoder) Int16(v int16)     { e.B = binary.BigEndian.AppendUint16(e.B, uint16(v)) }
func (e *Encoder) Uint16(v uint16)   { e.B = binary.BigEndian.AppendUint16(e.B, v) }
func (e *Encoder) Int32(v int32)     { e.B = binary.BigEndian.AppendUint32(e.B, uint32(v)) }
func (e *Encoder) Int64(v int64)     { e.B = binary.BigEndian.AppendUint64(e.B, uint64(v)) }
func (e *Encoder) Float64(v float64) { e.Int64(int64(math.Float64bits(v))) }
func (e *Encoder) UUID(v [16]byte)   { e.B = append(e.B, v[:]...) }
func (e *Encoder) Uvarint(v int)     { e.B = binary.AppendUvarint(e.B, uint64(v)) }

func (e *Encoder) Bool(v bool) {
	if v {
		e.Int8(1)
	} else {
		e.Int8(0)
	}
}

// String encodes a compact string. A compact length is the length plus one. Zero means null.
func (e *Encoder) String(v string) { e.Uvarint(len(v) + 1); e.B = append(e.B, v...) }
func (e *Encoder) Bytes(v []byte)  { e.Uvarint(len(v) + 1); e.B = append(e.B, v...) }

func (e *Encoder) NullString(v *string) {
	if v == nil {
		e.Uvarint(0)
		return
	}
	e.String(*v)
}

// Array encodes a compact array. A nil slice is encoded as an empty array.
func Array[T any](e *Encoder, items []T, item func(*Encoder, T)) {
	e.Uvarint(len(items) + 1)
	for _, v := range items {
		item(e, v)
	}
}

// NullArray is like Array, but encodes a nil slice as null.
func NullArray[T any](e *Encoder, items []T, item func(*Encoder, T)) {
	if items == nil {
		e.Uvarint(0)
		return
	}
	Array(e, items, item)
}

// Tagged is an encoded tagged field.
type Tagged struct {
	tag  int
	data []byte
}

// Tags encodes the tagged section. The fields must be sorted by tag.
func (e *Encoder) Tags(fields ...Tagged) {
	e.Uvarint(len(fields))
	for _, f := range fields {
		e.Uvarint(f.tag)
		e.Uvarint(len(f.data))
		e.B = append(e.B, f.data...)
	}
}

// Tag encodes a tagged field.
func Tag(n int, write func(*Encoder)) Tagged {
	var e Encoder
	write(&e)
	return Tagged{n, e.B}
}

// Decoder decodes primitive types from the front of a buffer. After the first error all values are
// zero, so that a record's ReadFrom needs only one check.
type Decoder struct {
	B   []byte
	Err error
}

func (d *Decoder) fail(format string, args ...any) {
	if d.Err == nil {
		d.Err = fmt.Errorf("%w: "+format, append([]any{ErrBadRecord}, args...)...)
	}
	d.B = nil
}

func (d *Decoder) take(n int) []byte {
	if n > len(d.B) {
		d.fail("%d bytes needed, %d left", n, len(d.B))
		return nil
	}
	v := d.B[:n]
	d.B = d.B[n:]
	return v
}

func (d *Decoder) Int8() int8 {
	if b := d.take(1); b != nil {
		return int8(b[0])
	}
	return 0
}

func (d *Decoder) Bool() bool { return d.Int8() != 0 }

func (d *Decoder) Uint16() uint16 {
	if b := d.take(2); b != nil {
		return binary.BigEndian.Uint16(b)
	}
	return 0
}

func (d *Decoder) Int16() int16 { return int16(d.Uint16()) }

func (d *Decoder) Int32() int32 {
	if b := d.take(4); b != nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

func (d *Decoder) Int64() int64 {
	if b := d.take(8); b != nil {
		return int64(binary.BigEndian.Uint64(b))
	}
	return 0
}

func (d *Decoder) Float64() float64 { return math.Float64frombits(uint64(d.Int64())) }

func (d *Decoder) UUID() (v [16]byte) { copy(v[:], d.take(16)); return v }

// Uvarint decodes an unsigned varint. It fails if the value exceeds math.MaxInt32.
func (d *Decoder) Uvarint() int {
	v, n := binary.Uvarint(d.B)
	if n <= 0 || v > math.MaxInt32 {
		d.fail("varint is incomplete or has more than 31 bits")
		return 0
	}
	d.B = d.B[n:]
	return int(v)
}

// length decodes a compact length, and returns -1 for null. It fails if the length exceeds the rest
// of the buffer, so that a corrupt length cannot cause a huge allocation.
func (d *Decoder) length() int {
	n := d.Uvarint() - 1
	if n > len(d.B) {
		d.fail("length %d is past the end, %d bytes left", n, len(d.B))
		return 0
	}
	return n
}

func (d *Decoder) NullString() *string {
	n := d.length()
	if n < 0 {
		return nil
	}
	s := string(d.take(n))
	return &s
}

func (d *Decoder) String() string {
	s := d.NullString()
	if s == nil {
		d.fail("null instead of a string")
		return ""
	}
	return *s
}

func (d *Decoder) Bytes() []byte {
	n := d.length()
	if n < 0 {
		d.fail("null instead of bytes")
		return nil
	}
	return append([]byte(nil), d.take(n)...)
}

// ReadArray decodes an array that cannot be null. It returns nil for an empty one.
func ReadArray[T any](d *Decoder, item func(*Decoder) T) []T {
	items := ReadNullArray(d, item)
	if items == nil && d.Err == nil {
		d.fail("null instead of an array")
	}
	if len(items) == 0 {
		return nil
	}
	return items
}

// ReadNullArray decodes an array. It returns nil for null, but not for an empty array.
func ReadNullArray[T any](d *Decoder, item func(*Decoder) T) []T {
	n := d.length()
	if n < 0 || d.Err != nil {
		return nil
	}
	items := make([]T, 0, min(n, 64))
	for range n {
		items = append(items, item(d))
		if d.Err != nil {
			return nil
		}
	}
	return items
}

// Tags decodes the tagged fields, and calls the field callback for each one. The callback returns
// false for an unknown tag, which is then skipped.
func (d *Decoder) Tags(field func(tag int, d *Decoder) bool) {
	last := -1
	for range d.Uvarint() {
		tag, size := d.Uvarint(), d.Uvarint()
		body := Decoder{B: d.take(size)}
		if d.Err != nil {
			return
		}
		if tag <= last {
			d.fail("tag %d after tag %d", tag, last)
			return
		}
		last = tag
		if !field(tag, &body) {
			continue
		}
		if body.Err == nil && len(body.B) > 0 {
			body.fail("%d extra bytes", len(body.B))
		}
		if body.Err != nil {
			d.Err = fmt.Errorf("tag %d: %w", tag, body.Err)
			d.B = nil
			return
		}
	}
}

// NoTags is the callback to pass to [Decoder.Tags] for a structure that defines no tagged fields.
func NoTags(int, *Decoder) bool { return false }

// End returns the first error, or an error if bytes are left.
func (d *Decoder) End() error {
	if len(d.B) > 0 {
		d.fail("%d extra bytes", len(d.B))
	}
	return d.Err
}

// ShortString encodes a string with a 16-bit length prefix, as used in the keys of coordinator
// records.
func (e *Encoder) ShortString(v string) { e.Int16(int16(len(v))); e.B = append(e.B, v...) }

// ShortString decodes a string with a 16-bit length prefix.
func (d *Decoder) ShortString() string { return string(d.take(int(d.Uint16()))) }

// NullStruct encodes a nullable structure. It writes the byte 1 and then *v, or a single null
// marker if v is nil. The caller supplies the marker: 0 in a tagged field, and -1 elsewhere.
func NullStruct[T any](e *Encoder, v *T, null int8, item func(*Encoder, T)) {
	if v == nil {
		e.Int8(null)
		return
	}
	e.Int8(1)
	item(e, *v)
}

// ReadNullStruct decodes the result of NullStruct.
func ReadNullStruct[T any](d *Decoder, item func(*Decoder) T) *T {
	if d.Int8() <= 0 {
		return nil
	}
	return new(item(d))
}

// UUID encodes an item of an array of ids.
func UUID[T ~[16]byte](e *Encoder, v T) { e.UUID(v) }

// ReadUUID decodes a UUID. It can be passed to [ReadArray].
func ReadUUID[T ~[16]byte](d *Decoder) T { return d.UUID() }
