package record

import "encoding/binary"

// Record is a record of a batch. A nil Key or Value means null, an empty one does not. The slices
// refer to the batch or to a buffer, and are valid only until the next step of the iteration.
type Record struct {
	Attributes int8 // not used by Kafka yet
	Offset     int64
	Timestamp  int64 // milliseconds, -1 for none
	Key, Value []byte
	Headers    []Header
}

// Header is one header of a record (KIP-82). A nil Value is null.
type Header struct {
	Key   string
	Value []byte
}

// fields decodes the bytes of one record.
type fields struct {
	p  []byte
	ok bool
}

func (f *fields) varint(limit int) int64 {
	v, n := readVarlong(f.p, limit)
	if n <= 0 {
		f.ok = false
		f.p = nil
		return 0
	}
	f.p = f.p[n:]
	return v
}

// bytes decodes a length and that many bytes. For a length of -1 it returns nil.
func (f *fields) bytes() []byte {
	n := f.varint(maxVarint)
	if n == -1 {
		return nil
	}
	if n < 0 || n > int64(len(f.p)) {
		f.ok = false
		return nil
	}
	b := f.p[:n:n]
	f.p = f.p[n:]
	return b
}

// parseRecord decodes the body of a record, without its length prefix. In the result, Offset and
// Timestamp are still relative to the batch. The record's headers overwrite the given slice, to
// save an allocation.
func parseRecord(body []byte, headers []Header) (Record, error) {
	if len(body) == 0 {
		return Record{}, invalidf("record of 0 bytes")
	}
	r := Record{Attributes: int8(body[0])}
	f := fields{body[1:], true}
	r.Timestamp = f.varint(maxVarlong)
	r.Offset = f.varint(maxVarint)
	r.Key = f.bytes()
	r.Value = f.bytes()
	n := f.varint(maxVarint)
	// n is the number of headers, and each header takes at least two bytes.
	if !f.ok || n < 0 || n > int64(len(f.p)/2) {
		return Record{}, invalidf("record of %d bytes has invalid field lengths", len(body))
	}
	if n > 0 {
		headers = headers[:0]
		for range n {
			key := f.bytes()
			if key == nil {
				return Record{}, invalidf("record header without a key")
			}
			headers = append(headers, Header{string(key), f.bytes()})
		}
		r.Headers = headers
	}
	if !f.ok || len(f.p) != 0 {
		return Record{}, invalidf("record of %d bytes has invalid field lengths", len(body))
	}
	return r, nil
}

// appendRecord appends an encoded record, including its length prefix, to dst.
func appendRecord(dst []byte, attributes int8, timestampDelta int64, offsetDelta int32, key, value []byte, headers []Header) []byte {
	size := 1 + sizeVarlong(timestampDelta) + sizeVarlong(int64(offsetDelta)) +
		sizeBytes(key) + sizeBytes(value) + sizeVarlong(int64(len(headers)))
	for _, h := range headers {
		size += sizeVarlong(int64(len(h.Key))) + len(h.Key) + sizeBytes(h.Value)
	}
	dst = binary.AppendVarint(dst, int64(size))
	dst = append(dst, byte(attributes))
	dst = binary.AppendVarint(dst, timestampDelta)
	dst = binary.AppendVarint(dst, int64(offsetDelta))
	dst = appendBytes(dst, key)
	dst = appendBytes(dst, value)
	dst = binary.AppendVarint(dst, int64(len(headers)))
	for _, h := range headers {
		dst = binary.AppendVarint(dst, int64(len(h.Key)))
		dst = append(dst, h.Key...)
		dst = appendBytes(dst, h.Value)
	}
	return dst
}

func sizeBytes(b []byte) int {
	if b == nil {
		return 1
	}
	return sizeVarlong(int64(len(b))) + len(b)
}

func appendBytes(dst, b []byte) []byte {
	if b == nil {
		return append(dst, 1) // -1 in zigzag coding
	}
	return append(binary.AppendVarint(dst, int64(len(b))), b...)
}
