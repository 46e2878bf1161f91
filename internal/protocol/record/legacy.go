package record

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
)

// Offsets of the fields in a message of format 0 or 1. Format 1 (KIP-32) has a timestamp between
// attributes and key. The checksum is a CRC32 (IEEE) and covers everything from the magic on.
const (
	messageCRCAt        = 12
	messageAttributesAt = 17
	messageFieldsAt     = 18
)

// maxMessageSetBytes limits the decompressed size of a wrapper message of format 0 or 1. A wrapper
// must be decompressed completely, because the absolute offsets depend on its last inner message.
const maxMessageSetBytes = 64 << 20

// Message is an entry in a message set of format 0 or 1. It is either a single record, or a wrapper
// whose value is a compressed message set. See [NextMessage].
type Message []byte

// NextMessage returns the first message of format 0 or 1 in buf, and the rest of buf. m refers to
// the memory of buf. NextMessage checks the lengths of all fields, but not the checksum. It returns
// the same errors as Next, and ErrCorrupt for a batch of magic 2.
func NextMessage(buf []byte) (m Message, rest []byte, err error) {
	if len(buf) == 0 {
		return nil, buf, io.EOF
	}
	size, err := SizeOf(buf)
	if err != nil {
		return nil, buf, err
	}
	if int64(len(buf)) < size {
		return nil, buf, fmt.Errorf("%w: %d bytes of %d", ErrTruncated, len(buf), size)
	}
	m = Message(buf[:size:size])
	if m.Magic() != 0 && m.Magic() != 1 {
		return nil, buf, corruptf("magic %d in a message set of format 0 or 1", m.Magic())
	}
	if _, _, ok := m.fields(); !ok {
		return nil, buf, corruptf("message at offset %d: field lengths do not match its %d bytes", m.Offset(), size)
	}
	return m, buf[size:], nil
}

// Offset returns the offset of the message. A compressed wrapper message has the offset of its last
// inner message. In format 1, the inner messages have relative offsets.
func (m Message) Offset() int64 { return int64(binary.BigEndian.Uint64(m)) }

// Magic returns the format, 0 or 1.
func (m Message) Magic() int8 { return int8(m[magicAt]) }

// CRC returns the stored checksum.
func (m Message) CRC() uint32 { return binary.BigEndian.Uint32(m[messageCRCAt:]) }

// ComputeCRC computes the checksum of the content.
func (m Message) ComputeCRC() uint32 { return crc32.ChecksumIEEE(m[magicAt:]) }

// CheckCRC returns ErrCorrupt if the stored checksum does not match the content.
func (m Message) CheckCRC() error {
	if got := m.ComputeCRC(); got != m.CRC() {
		return corruptf("message at offset %d: stored crc %d, computed crc %d", m.Offset(), m.CRC(), got)
	}
	return nil
}

// Attributes returns the codec in the low three bits and, in format 1, the timestamp type in the
// fourth.
func (m Message) Attributes() int8 { return int8(m[messageAttributesAt]) }

// Codec returns the compression of a wrapper, or None for a record. These formats do not have Zstd.
func (m Message) Codec() Codec { return Codec(int16(m.Attributes()) & AttrCodecMask) }

// HasLogAppendTime reports whether the broker set the timestamp.
func (m Message) HasLogAppendTime() bool {
	return m.Magic() == 1 && int16(m.Attributes())&AttrLogAppendTime != 0
}

// Timestamp returns the timestamp in milliseconds, or NoTimestamp in format 0.
func (m Message) Timestamp() int64 {
	if m.Magic() == 0 {
		return NoTimestamp
	}
	return int64(binary.BigEndian.Uint64(m[messageFieldsAt:]))
}

// Value returns the value, or nil for null. For a wrapper it is the compressed message set.
func (m Message) Value() []byte {
	_, value, _ := m.fields()
	return value
}

func (m Message) fields() (key, value []byte, ok bool) {
	p := []byte(m[messageFieldsAt:])
	if m.Magic() == 1 {
		if len(p) < 8 {
			return nil, nil, false
		}
		p = p[8:]
	}
	key, p, ok = bytes32(p)
	if !ok {
		return nil, nil, false
	}
	value, p, ok = bytes32(p)
	return key, value, ok && len(p) == 0
}

// bytes32 decodes a byte string with an int32 length prefix. A negative length means null.
func bytes32(p []byte) (b, rest []byte, ok bool) {
	if len(p) < 4 {
		return nil, nil, false
	}
	n := int64(int32(binary.BigEndian.Uint32(p)))
	p = p[4:]
	if n < 0 {
		return nil, p, true
	}
	if n > int64(len(p)) {
		return nil, nil, false
	}
	return p[:n:n], p[n:], true
}

// OpenMessage pairs a message of format 0 or 1 with its decoded record.
type OpenMessage struct {
	Record  Record
	Message Message
}

// Messages returns the records in m, each with its absolute offset and its encoded message. An
// uncompressed message has one record. A compressed message is a wrapper around several inner
// messages:
//   - In format 0, the inner messages store absolute offsets.
//   - In format 1, they store relative offsets, and the wrapper has the absolute offset of the last
//     one.
//   - If the broker set the timestamp of the wrapper, all records get that timestamp.
//
// Messages checks the checksum of each inner message. The errors are those of Batch.Records.
func (m Message) Messages() iter.Seq2[OpenMessage, error] {
	return m.MessagesWithin(maxMessageSetBytes)
}

// MessagesWithin is like Messages, with a given limit for the decompressed size in bytes.
func (m Message) MessagesWithin(limit int64) iter.Seq2[OpenMessage, error] {
	return func(yield func(OpenMessage, error) bool) {
		if m.Codec() == None {
			yield(OpenMessage{m.record(), m}, nil)
			return
		}
		if err := m.unwrap(limit, yield); err != nil {
			yield(OpenMessage{}, fmt.Errorf("message at offset %d: %w", m.Offset(), err))
		}
	}
}

func (m Message) record() Record {
	key, value, _ := m.fields()
	return Record{Offset: m.Offset(), Timestamp: m.Timestamp(), Key: key, Value: value}
}

func (m Message) unwrap(limit int64, yield func(OpenMessage, error) bool) error {
	payload := m.Value()
	if payload == nil || !m.Codec().Valid() || m.Codec() == Zstd {
		return unsupported(m.Codec())
	}
	if m.Codec() == LZ4 && m.Magic() == 0 {
		payload = repairLZ4Header(payload)
	}
	s, err := openSource(m.Codec(), payload, limit)
	if err != nil {
		return err
	}
	defer s.close()
	set, err := s.all()
	if err != nil {
		return err
	}
	var last int64
	for rest := set; len(rest) > 0; {
		var inner Message
		if inner, rest, err = NextMessage(rest); err != nil {
			return corruptf("in the compressed set: %v", err)
		}
		if err := inner.CheckCRC(); err != nil {
			return fmt.Errorf("in the compressed set: %w", err)
		}
		if inner.Codec() != None || inner.Magic() != m.Magic() {
			return invalidf("a compressed set contains a message of magic %d and codec %s", inner.Magic(), inner.Codec())
		}
		last = inner.Offset()
	}
	if len(set) == 0 {
		return invalidf("a compressed set without a message")
	}
	shift := int64(0)
	if m.Magic() == 1 {
		shift = m.Offset() - last
	}
	for rest := set; len(rest) > 0; {
		var inner Message
		inner, rest, _ = NextMessage(rest)
		r := inner.record()
		r.Offset += shift
		if m.HasLogAppendTime() {
			r.Timestamp = m.Timestamp()
		}
		if !yield(OpenMessage{r, inner}, nil) {
			return nil
		}
	}
	return nil
}
