package validate

import (
	"fmt"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/avro"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

const (
	maxRefused = 100 // checking a batch stops after this many refused records
	// Some Avro data must be decoded to tell whether it starts with a schema id; see isBare.
	// maxBareBytes limits the decoder's input for one record, and maxDecodedBytes limits its JSON
	// output for one batch.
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

// batchCheck is the state of validating one batch, field by field.
type batchCheck struct {
	lookup
	sides        [2]side
	index        int32 // the index of the current record in the batch
	refused      []record.RecordError
	decodedBytes int
}

// side is the validation state for either the keys or the values of a batch.
type side struct {
	rule metadata.SubjectRule
	last accepted
	field
	// data is a copy of the current key or value. It is made only if the schema id at its start is
	// invalid.
	data []byte
}

// field is the validation state for the key or the value of the current record.
type field struct {
	isChecked bool // true if the field is not null, and the topic validates it
	hasPrefix bool
	prefixErr error
	// inHeader is true while the record header being read is the one that names the schema of this
	// key or value.
	inHeader  bool
	header    *subjects.Version // the version that the last schema header identifies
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

// visitHeader looks up the schema that a record header names. If the header is repeated, the last
// value wins, as in Confluent's Java deserializers. Kafka Streams writes repeated headers: it
// copies those of the input record, and its serializer then adds another.
func (c *batchCheck) visitHeader(s *side, value []byte) {
	if s.isChecked && s.inHeader {
		s.header, s.headerErr = c.find(s.rule, &s.last, value)
	}
}

func (c *batchCheck) endRecord() {
	for i := range c.sides {
		if reason := c.whyRefused(i); reason != "" {
			c.refused = append(c.refused, record.RecordError{Index: c.index, Reason: reason, Err: record.ErrInvalidRecord})
			break
		}
	}
	c.index++
}

// whyRefused returns why the key or the value of the current record is refused, or "".
func (c *batchCheck) whyRefused(side int) string {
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

// isBare is called if a record header names the schema, and the key or value also seems to start
// with a schema id prefix, but with an invalid id. It returns true if these bytes are really the
// start of the data, and not a prefix. A real prefix with an invalid id must be refused, because
// older consumers use the prefix and ignore the header.
//
// A prefix starts with the byte 0 or 1. JSON and Protobuf data never does, but Avro data often
// does, for example if its first value is null. So isBare returns true for Avro data that the
// header's schema decodes completely.
func (c *batchCheck) isBare(s *side) bool {
	if s.header == nil || s.header.Type != schema.Avro {
		return false
	}
	// The batch is refused anyway, so skip the decoding, which can be expensive when it fails.
	if len(c.refused) > 0 {
		return true
	}
	p := c.parsed.of(c.state, s.header)
	if p.err != nil || len(s.data) == maxBareBytes || c.decodedBytes > maxDecodedBytes {
		return false
	}
	decoded, err := avro.DecodeWhole(p.schema, s.data)
	c.decodedBytes += len(decoded)
	return err == nil
}
