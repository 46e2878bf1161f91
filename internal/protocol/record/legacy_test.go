package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"testing"
)

// message encodes a message of format 0 or 1 with a valid checksum.
func message(magic int8, offset int64, attributes byte, timestamp int64, key, value []byte) Message {
	m := binary.BigEndian.AppendUint64(nil, uint64(offset))
	m = append(m, make([]byte, 8)...) // length and checksum
	m = append(m, byte(magic), attributes)
	if magic == 1 {
		m = binary.BigEndian.AppendUint64(m, uint64(timestamp))
	}
	for _, field := range [][]byte{key, value} {
		if field == nil {
			m = binary.BigEndian.AppendUint32(m, 0xffffffff)
			continue
		}
		m = append(binary.BigEndian.AppendUint32(m, uint32(len(field))), field...)
	}
	return sealed(m)
}

// sealed fills in the length and the CRC of a message.
func sealed(m Message) Message {
	binary.BigEndian.PutUint32(m[lengthAt:], uint32(len(m)-LogOverhead))
	binary.BigEndian.PutUint32(m[messageCRCAt:], m.ComputeCRC())
	return m
}

// wrapper returns a legacy wrapper message, whose value is the compressed inner messages.
func wrapper(t *testing.T, magic int8, offset int64, attributes byte, timestamp int64, c Codec, inner ...Message) Message {
	t.Helper()
	payload, err := compress(nil, c, 0, bytes.Join(asBytes(inner), nil))
	if err != nil {
		t.Fatal(err)
	}
	return message(magic, offset, attributes|byte(c), timestamp, nil, payload)
}

func asBytes(ms []Message) (all [][]byte) {
	for _, m := range ms {
		all = append(all, m)
	}
	return all
}

func TestMessageOffsetsAndTimestamps(t *testing.T) {
	a, b := message(1, 0, 0, 10, []byte("a"), nil), message(1, 1, 0, 20, []byte("b"), []byte{})
	for _, r := range collect(t, records(wrapper(t, 1, 78, 0, 20, Gzip, a, b))) {
		if want := map[string]int64{"a": 77, "b": 78}[string(r.Key)]; r.Offset != want || r.Timestamp != 10*(r.Offset-76) {
			t.Errorf("%s at %d, %d", r.Key, r.Offset, r.Timestamp)
		}
	}
	for _, r := range collect(t, records(wrapper(t, 1, 78, byte(AttrLogAppendTime), 99, Snappy, a, b))) {
		if r.Timestamp != 99 {
			t.Errorf("%s: the broker stamped 99, not %d", r.Key, r.Timestamp)
		}
	}
	// Compaction leaves gaps in a wrapper message. The inner offsets stay relative to the wrapper's
	// original first message.
	c := message(1, 4, 0, 30, []byte("c"), nil)
	if got := collect(t, records(wrapper(t, 1, 104, 0, 30, LZ4, b, c))); got[0].Offset != 101 || got[1].Offset != 104 {
		t.Errorf("offsets %d, %d", got[0].Offset, got[1].Offset)
	}
	zero := message(0, 55, 0, 0, nil, []byte("v"))
	if got := collect(t, records(wrapper(t, 0, 55, 0, 0, Gzip, zero))); got[0].Offset != 55 || got[0].Timestamp != NoTimestamp {
		t.Errorf("%+v", got)
	}
}

// readSet reads the records of a message set.
func readSet(set []byte) (all []Record, err error) {
	for len(set) > 0 {
		m, rest, err := NextMessage(set)
		if err == nil {
			err = m.CheckCRC()
		}
		if err != nil {
			return all, err
		}
		for o, err := range m.Messages() {
			if err != nil {
				return all, err
			}
			all = append(all, o.Record)
		}
		set = rest
	}
	return all, nil
}

// records iterates over m.Messages, and yields only the Record of each.
func records(m Message) func(func(Record, error) bool) {
	return func(yield func(Record, error) bool) {
		for o, err := range m.Messages() {
			if !yield(o.Record, err) {
				return
			}
		}
	}
}

func TestInvalidMessageSetsAreRefused(t *testing.T) {
	a := message(1, 0, 0, 10, []byte("a"), nil)
	flip := func(m Message, at int) Message {
		m = bytes.Clone(m)
		m[at] ^= 1
		return m
	}
	for name, c := range map[string]struct {
		in   []byte
		want error
	}{
		"magic 2":              {sample(None), ErrCorrupt},
		"torn":                 {a[:len(a)-1], ErrTruncated},
		"outer checksum":       {flip(a, len(a)-10), ErrCorrupt},
		"inner checksum":       {wrapper(t, 1, 0, 0, 0, Gzip, flip(a, messageCRCAt)), ErrCorrupt},
		"wrapper in a wrapper": {wrapper(t, 1, 0, 0, 0, Gzip, wrapper(t, 1, 0, 0, 0, Snappy, a)), ErrInvalidRecord},
		"0 in a wrapper of 1":  {wrapper(t, 1, 0, 0, 0, Gzip, message(0, 0, 0, 0, nil, nil)), ErrInvalidRecord},
		"empty wrapper":        {wrapper(t, 1, 0, 0, 0, Gzip), ErrInvalidRecord},
		"null wrapper":         {message(1, 0, byte(Gzip), 0, nil, nil), ErrUnsupportedCodec},
		"zstd wrapper":         {wrapper(t, 1, 0, 0, 0, Zstd, a), ErrUnsupportedCodec},
		"codec 5":              {message(1, 0, 5, 0, nil, []byte("x")), ErrUnsupportedCodec},
		"not gzip":             {message(1, 0, byte(Gzip), 0, nil, []byte("x")), ErrCorrupt},
		"key past the end":     {sealed(func() Message { m := bytes.Clone(a); m[messageFieldsAt+8+3] = 99; return m }()), ErrCorrupt},
		"bytes after value":    {sealed(append(bytes.Clone(a), 0)), ErrCorrupt},
	} {
		if _, err := readSet(c.in); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
	if _, _, err := NextMessage(nil); !errors.Is(err, io.EOF) {
		t.Error(err)
	}
}

// A compressed legacy message is refused if it decompresses to more than the size limit.
func TestAnOversizedMessageSetIsRefused(t *testing.T) {
	skipUnderRace(t)
	payload, err := compress(nil, Gzip, 0, make([]byte, maxMessageSetBytes+1))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := readSet(message(1, 0, byte(Gzip), 0, nil, payload)); !errors.Is(err, ErrTooLarge) {
		t.Errorf("got %v, want %v", err, ErrTooLarge)
	}
}
