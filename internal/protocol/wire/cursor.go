package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"unicode/utf8"
)

var (
	errShort  = errors.New("too few bytes")
	errNull   = errors.New("null where a value is required")
	errVarint = errors.New("variable-length number of more than 5 bytes")
	errNested = errors.New("the size of a tagged field does not match its content")
)

const (
	tagMemory  = 64        // estimated bytes of the map entry for an unknown tag
	sliceGrain = 16        // allocations are rounded up to this
	maxDecoded = 256 << 20 // maximum decoded size of a request; Kafka's largest requests decode to a few MB
)

// cursor decodes bytes. After the first error it returns zeros.
type cursor struct {
	b           []byte
	memory      int
	isMalformed bool // walk has passed a string that is not UTF-8
	err         error
}

func (c *cursor) fail(err error) {
	if c.err == nil {
		c.err = err
	}
}

func (c *cursor) skip(n int) {
	if c.err != nil {
		return
	}
	if n > len(c.b) {
		c.fail(fmt.Errorf("%w: %d needed, %d left", errShort, n, len(c.b)))
		return
	}
	c.b = c.b[n:]
}

func (c *cursor) uvarint() uint32 {
	if c.err != nil {
		return 0
	}
	var x uint64
	for i := 0; i < 5; i++ {
		if i >= len(c.b) {
			c.fail(errShort)
			return 0
		}
		x |= uint64(c.b[i]&0x7f) << (7 * i)
		if c.b[i] < 0x80 {
			if x > 1<<32-1 {
				break
			}
			c.b = c.b[i+1:]
			return uint32(x)
		}
	}
	c.fail(errVarint)
	return 0
}

// length decodes the length of a string, byte slice or array, and returns -1 for null. A compact
// length is a varint, a wide one is an int32, and any other is an int16.
func (c *cursor) length(compact, wide bool) int {
	if compact {
		return int(c.uvarint()) - 1
	}
	n := 2
	if wide {
		n = 4
	}
	if c.err != nil || len(c.b) < n {
		c.fail(errShort)
		return -1
	}
	var v int
	if wide {
		v = int(int32(binary.BigEndian.Uint32(c.b)))
	} else {
		v = int(int16(binary.BigEndian.Uint16(c.b)))
	}
	c.b = c.b[n:]
	return v
}

// present reports whether a value follows the length n. If n means null and nullable is false, it
// records an error.
func (c *cursor) present(nullable bool, n int) bool {
	switch {
	case c.err != nil:
		return false
	case n >= 0:
		return true
	case n < -1 || !nullable:
		c.fail(errNull)
	}
	return false
}

func (c *cursor) walk(sh *shape) {
	if c.err != nil {
		return
	}
	switch sh.kind {
	case shapeFixed:
		c.skip(sh.size)
	case shapeString:
		if n := c.length(sh.compact, false); c.present(sh.nullable, n) {
			if n > MaxStringBytes {
				c.fail(fmt.Errorf("string of %d bytes", n))
				return
			}
			if n <= len(c.b) && !utf8.Valid(c.b[:n]) {
				c.isMalformed = true
				c.memory += n * len("\uFFFD")
			}
			c.skip(n)
			c.memory += n + sliceGrain
		}
	case shapeBytes, shapeRecords: // These decode to slices of the body, and need no memory.
		if n := c.length(sh.compact, true); c.present(sh.nullable, n) {
			c.skip(n)
		}
	case shapeArray:
		c.array(sh)
	case shapeStruct:
		c.structure(sh)
	case shapeTags:
		c.tags(sh)
	}
}

func (c *cursor) structure(sh *shape) {
	if sh.nullable { // one byte says whether the structure is present
		if len(c.b) == 0 {
			c.fail(errShort)
			return
		}
		// Only -1 means absent. This must match kmsg, which decodes the message after this check.
		// Otherwise kmsg could decode a structure that the check has skipped.
		there := int8(c.b[0]) != -1
		c.b = c.b[1:]
		if !there {
			return
		}
		for _, f := range sh.fields {
			c.memory += f.memory
		}
	}
	for _, f := range sh.fields {
		c.walk(f)
	}
}

func (c *cursor) array(sh *shape) {
	n := c.length(sh.compact, true)
	if !c.present(sh.nullable, n) {
		return
	}
	// The remaining bytes must be enough for n elements of the minimum size.
	if n > len(c.b)/max(sh.elem.minSize, 1) {
		c.fail(fmt.Errorf("%w: array of %d elements, %d bytes left", errShort, n, len(c.b)))
		return
	}
	c.memory += n*sh.elem.memory + sliceGrain
	if c.memory > maxDecoded {
		c.fail(fmt.Errorf("decodes to more than %d bytes", maxDecoded))
		return
	}
	if sh.elem.kind == shapeFixed {
		c.skip(n * sh.elem.size)
		return
	}
	for i := 0; i < n && c.err == nil; i++ {
		c.walk(sh.elem)
	}
}

// tags skips a section of tagged fields, and validates the fields that sh defines. sh may be nil.
func (c *cursor) tags(sh *shape) {
	n := c.uvarint()
	for ; n > 0 && c.err == nil; n-- {
		key, size := c.uvarint(), c.uvarint()
		if uint64(size) > uint64(len(c.b)) {
			c.fail(errShort)
			return
		}
		if sh == nil || sh.tags[key] == nil {
			c.skip(int(size))
			c.memory += tagMemory
			continue
		}
		after := c.b[size:]
		c.b = c.b[:size]
		c.walk(sh.tags[key])
		if len(c.b) > 0 {
			c.fail(errNested)
		}
		c.b = after
	}
}
