package validate

import (
	"fmt"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

const (
	maxRefused = 100 // records of a batch after which the others are not looked at
	// The limits of isBare: the data of one record, and the JSON of all records of a batch.
	maxBareBytes    = 4 << 20
	maxDecodedBytes = 256 << 20
)

const (
	keySide = iota
	valueSide
)

var sideNames = [...]struct{ field, header string }{
	keySide:   {"key", framing.KeyHeader},
	valueSide: {"value", framing.ValueHeader},
}

// batchCheck goes through the fields of one batch.
type batchCheck struct {
	lookup
	sides        [2]side
	index        int32 // of the current record
	refused      []record.RecordError
	decodedBytes int
}

// side is the keys or the values of a batch.
type side struct {
	rule metadata.SubjectRule
	last accepted
	field
	data []byte // a copy of the current field, if it has a prefixErr
}

// field is what the current record says about its key or its value.
type field struct {
	isChecked bool // it is not null, and the topic validates it
	hasPrefix bool
	prefixErr error
	inHeader  bool              // the next value of a header names its schema
	header    *subjects.Version // that the last such header names
	headerErr error
}

func (c *batchCheck) visit(f record.Field, front []byte) {
	if len(c.refused) == maxRefused {
		return
	}
	switch f {
	case record.KeyField:
		c.visitData(&c.sides[keySide], front)
	case record.ValueField:
		c.visitData(&c.sides[valueSide], front)
	case record.HeaderKeyField:
		for i := range c.sides {
			c.sides[i].inHeader = string(front) == sideNames[i].header
		}
	case record.HeaderValueField:
		for i := range c.sides {
			c.visitHeader(&c.sides[i], front)
		}
	case record.EndOfRecord:
		c.endRecord()
	}
}

func (c *batchCheck) visitData(s *side, data []byte) {
	s.field = field{isChecked: data != nil && s.rule.Strategy != metadata.NotValidated}
	if !s.isChecked {
		return
	}
	_, err := c.find(s.rule, &s.last, data)
	s.hasPrefix = err != errNoName
	if s.hasPrefix && err != nil {
		s.prefixErr = err
		s.data = append(s.data[:0], data...)
	}
}

// visitHeader lets the last header of that name count, as Confluent's Java deserializers do. Kafka Streams passes on the header of its
// input, and its serializer adds another.
func (c *batchCheck) visitHeader(s *side, value []byte) {
	if s.isChecked && s.inHeader {
		s.header, s.headerErr = c.find(s.rule, &s.last, value)
	}
}

func (c *batchCheck) endRecord() {
	for i := range c.sides {
		if reason := c.judge(i); reason != "" {
			c.refused = append(c.refused, record.RecordError{Index: c.index, Reason: reason, Err: record.ErrInvalidRecord})
			break
		}
	}
	c.index++
}

// judge returns why the key or the value of the current record is refused, or "".
func (c *batchCheck) judge(side int) string {
	s, names := &c.sides[side], &sideNames[side]
	switch {
	case !s.isChecked:
		return ""
	case s.headerErr != nil:
		return fmt.Sprintf("The header %s %v.", names.header, s.headerErr)
	case s.header == nil && !s.hasPrefix:
		return fmt.Sprintf("The %s %v, which topic %s requires. Use a serializer with a schema registry.", names.field, errNoName, c.topic)
	case s.prefixErr != nil && !c.isBare(s):
		return fmt.Sprintf("The %s %v.", names.field, s.prefixErr)
	}
	return ""
}

// isBare reports whether data only seems to begin with an id.
//
// Older readers ignore the header, so a good header must not excuse a wrong prefix. Bare JSON and Protobuf never begin with the byte 0
// or 1. Bare Avro often does, for example with a null, so it passes if all of it can be read with the schema of the header.
func (c *batchCheck) isBare(s *side) bool {
	if s.header == nil || s.header.Type != schema.Avro {
		return false
	}
	if len(c.refused) > 0 { // the batch fails anyway, and decoding that fails may be costly
		return true
	}
	p := c.parsed.of(c.state, s.header)
	if p.err != nil || len(s.data) == maxBareBytes || c.decodedBytes > maxDecodedBytes {
		return false
	}
	decoded, err := p.schema.Decode(s.data, nil)
	c.decodedBytes += len(decoded)
	return err == nil
}
