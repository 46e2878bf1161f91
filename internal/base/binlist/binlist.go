// Package binlist encodes a list of fixed-size values as a 32-bit count followed by the values, all
// big-endian. The element type must have a fixed size as package encoding/binary defines it.
package binlist

import (
	"encoding/binary"
	"errors"
)

// ErrTruncated means that the input ends before the list does.
var ErrTruncated = errors.New("a list is cut short")

// Append appends the encoding of list to b.
func Append[T any](b []byte, list []T) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(list)))
	b, _ = binary.Append(b, binary.BigEndian, list) // This fails only if T has no fixed size.
	return b
}

// Cut decodes the list at the start of b, and returns the bytes after it. An empty list is nil. Cut
// checks the count before it allocates, so b may come from an untrusted source.
func Cut[T any](b []byte) (list []T, rest []byte, err error) {
	if len(b) < 4 {
		return nil, nil, ErrTruncated
	}
	count, b := binary.BigEndian.Uint32(b), b[4:]
	if count == 0 {
		return nil, b, nil
	}
	if int64(count) > int64(len(b)/binary.Size(new(T))) {
		return nil, nil, ErrTruncated
	}
	list = make([]T, count)
	size, err := binary.Decode(b, binary.BigEndian, list)
	return list, b[size:], err
}
