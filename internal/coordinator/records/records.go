// Package records has the records that Kafka stores for consumer, share and streams groups, in __consumer_offsets and
// __share_group_state. records.txt lists them, and records_gen.go is generated from it.
package records

import (
	"fmt"

	"gregor/internal/coordinator"
	"gregor/internal/metadata/codec"
)

//go:generate go run ../../metadata/gen

// UUID is a topic id.
type UUID = [16]byte

// MaxKeyString is the length of the longest string in a key.
const MaxKeyString = 1<<15 - 1

// Record has the fields of a key and of its value.
type Record interface {
	// Type is the number at the start of the key. Types 0 and 1 are those of __share_group_state.
	Type() int16
	GroupID() string

	writeKey(*codec.Encoder)
	readKey(*codec.Decoder)
	writeValue(*codec.Encoder)
	readValue(*codec.Decoder)
}

// Encode returns a record for the log.
func Encode(r Record) coordinator.Record {
	e := codec.Encoder{B: make([]byte, 2, 64)} // starts with version 0
	r.writeValue(&e)
	encoded := Tombstone(r)
	encoded.Value = e.B
	return encoded
}

// Tombstone returns the record that deletes the key of r.
func Tombstone(r Record) coordinator.Record {
	e := codec.Encoder{B: make([]byte, 0, 64)}
	e.Int16(r.Type())
	r.writeKey(&e)
	return coordinator.Record{Key: e.B, ProducerID: coordinator.NoProducer}
}

// Decode returns nil for an unknown type. Of a tombstone it returns the fields of the key. The result shares no memory with the arguments.
func Decode(key, value []byte) (Record, error) {
	d := codec.Decoder{B: key}
	r := newRecord(d.Int16())
	if r == nil {
		return nil, nil
	}
	r.readKey(&d)
	if err := d.End(); err != nil {
		return nil, fmt.Errorf("key of type %d: %w", r.Type(), err)
	}
	if value == nil {
		return r, nil
	}
	d = codec.Decoder{B: value}
	if version := d.Int16(); version != 0 {
		return nil, fmt.Errorf("type %d of group %q: %w: unknown version %d", r.Type(), r.GroupID(), codec.ErrBadRecord, version)
	}
	r.readValue(&d)
	if err := d.End(); err != nil {
		return nil, fmt.Errorf("type %d of group %q: %w", r.Type(), r.GroupID(), err)
	}
	return r, nil
}
