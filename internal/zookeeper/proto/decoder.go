package proto

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// ErrMalformed is wrapped by all decoding errors. The server answers such a request with
// MarshallingError.
var ErrMalformed = errors.New("zookeeper: malformed record")

// Decoder decodes values in jute, ZooKeeper's serialization format, from a byte slice. After the
// first error, all decoding methods return zero values.
type Decoder struct {
	buf  []byte
	size int // total size, for offsets in errors
	err  error
}

// NewDecoder returns a decoder for b. Decoded buffers refer to the memory of b.
func NewDecoder(b []byte) *Decoder { return &Decoder{buf: b, size: len(b)} }

// Err returns the first error, which wraps ErrMalformed, or nil.
func (d *Decoder) Err() error { return d.err }

// Left returns the number of remaining bytes.
func (d *Decoder) Left() int { return len(d.buf) }

// Rest returns the remaining bytes.
func (d *Decoder) Rest() []byte { return d.buf }

func (d *Decoder) fail(format string, args ...any) {
	if d.err == nil {
		d.err = fmt.Errorf("%w: %s at byte %d of %d", ErrMalformed, fmt.Sprintf(format, args...), d.size-len(d.buf), d.size)
		d.buf = nil
	}
}

func (d *Decoder) take(n int, what string) []byte {
	if d.err != nil {
		return nil
	}
	if n > len(d.buf) {
		d.fail("%s of %d bytes with %d left", what, n, len(d.buf))
		return nil
	}
	b := d.buf[:n:n]
	d.buf = d.buf[n:]
	return b
}

// Bool decodes a boolean. As in Java, any byte except 0 is true.
func (d *Decoder) Bool() bool {
	b := d.take(1, "boolean")
	return b != nil && b[0] != 0
}

// Int32 decodes a big-endian 32-bit integer.
func (d *Decoder) Int32() int32 {
	b := d.take(4, "int")
	if b == nil {
		return 0
	}
	return int32(binary.BigEndian.Uint32(b))
}

// Int64 decodes a long.
func (d *Decoder) Int64() int64 {
	b := d.take(8, "long")
	if b == nil {
		return 0
	}
	return int64(binary.BigEndian.Uint64(b))
}

// Buffer decodes a length-prefixed byte slice, which refers to the decoder's input. It returns nil
// only for null, and a non-nil slice for length 0.
func (d *Decoder) Buffer() []byte {
	n := d.Int32()
	if d.err != nil || n == -1 {
		return nil
	}
	if n < 0 {
		d.fail("buffer with invalid length %d", n)
		return nil
	}
	return d.take(int(n), "buffer")
}

// String decodes a string. It returns "" for null, whereas [Decoder.Path] rejects null.
func (d *Decoder) String() string {
	n := d.Int32()
	if d.err != nil || n == -1 {
		return ""
	}
	if n < 0 {
		d.fail("string with invalid length %d", n)
		return ""
	}
	return string(d.take(int(n), "string"))
}

// Path decodes a string that must not be null.
func (d *Decoder) Path() string {
	if d.err == nil && len(d.buf) >= 4 && int32(binary.BigEndian.Uint32(d.buf)) == -1 {
		d.fail("path is null")
		return ""
	}
	return d.String()
}

// count decodes the length of a vector whose elements have at least minSize bytes. As in Java, null
// and all negative lengths mean an empty vector.
func (d *Decoder) count(minSize int) int {
	n := d.Int32()
	if d.err != nil || n <= 0 {
		return 0
	}
	if int64(n)*int64(minSize) > int64(len(d.buf)) {
		d.fail("vector of %d elements, but only %d bytes left", n, len(d.buf))
		return 0
	}
	return int(n)
}

// Strings decodes a vector of strings.
func (d *Decoder) Strings() []string {
	n := d.count(4)
	if n == 0 {
		return nil
	}
	all := make([]string, 0, n)
	for range n {
		all = append(all, d.String())
		if d.err != nil {
			return nil
		}
	}
	return all
}
