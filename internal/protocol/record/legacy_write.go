package record

import "encoding/binary"

// MessageFormat writes messages of format 0 or 1.
type MessageFormat struct {
	Magic int8
	// LogAppendTime marks the timestamps as set by the broker. Format 0 has no timestamps.
	LogAppendTime bool
}

// Size returns the number of bytes that Append adds for r.
func (f MessageFormat) Size(r *Record) int {
	return LogOverhead + minLegacyLength + 8*int(f.Magic) + len(r.Key) + len(r.Value)
}

// Append appends r to dst as an uncompressed message. These formats have no headers.
func (f MessageFormat) Append(dst []byte, r *Record) []byte { return f.append(dst, None, r) }

// AppendWrapper compresses a message set, and appends it to dst as one message. The offset is that
// of the set's last message, and the timestamp is the set's largest. [Message.Messages] describes
// the offsets that the inner messages must have.
func (f MessageFormat) AppendWrapper(dst []byte, c Codec, set []byte, offset, timestamp int64) ([]byte, error) {
	scratch := getScratch()
	defer putScratch(scratch)
	payload, err := compress((*scratch)[:0], c, 0, set)
	if err != nil {
		return dst, err
	}
	*scratch = payload
	if c == LZ4 && f.Magic == 0 {
		breakLZ4Header(payload)
	}
	return f.append(dst, c, &Record{Offset: offset, Timestamp: timestamp, Value: payload}), nil
}

func (f MessageFormat) append(dst []byte, c Codec, r *Record) []byte {
	start := len(dst)
	dst = binary.BigEndian.AppendUint64(dst, uint64(r.Offset))
	dst = binary.BigEndian.AppendUint32(dst, uint32(f.Size(r)-LogOverhead))
	dst = append(dst, 0, 0, 0, 0, byte(f.Magic), byte(c))
	if f.Magic == 1 {
		if f.LogAppendTime {
			dst[start+messageAttributesAt] |= byte(AttrLogAppendTime)
		}
		dst = binary.BigEndian.AppendUint64(dst, uint64(r.Timestamp))
	}
	dst = appendBytes32(dst, r.Key)
	dst = appendBytes32(dst, r.Value)
	m := Message(dst[start:])
	binary.BigEndian.PutUint32(m[messageCRCAt:], m.ComputeCRC())
	return dst
}

func appendBytes32(dst, b []byte) []byte {
	if b == nil {
		return append(dst, 0xff, 0xff, 0xff, 0xff)
	}
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(b))), b...)
}
