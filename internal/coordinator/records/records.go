// Package records encodes the records of consumer, share and streams groups, in the format that
// Kafka uses in __consumer_offsets and __share_group_state.
//
// One Go struct holds the fields of both a record's key and its value. The structs are generated
// from records.txt: edit that file, and run go generate. Callers must keep the strings of a key
// within [MaxKeyString].
package records

import (
	"fmt"

	"gregor/internal/coordinator"
	"gregor/internal/metadata/codec"
)

//go:generate go run ../../metadata/gen

// UUID is a topic id.
type UUID = [16]byte

// MaxKeyString is the maximum length of a string in a key, in bytes.
const MaxKeyString = 1<<15 - 1

// Record is a decoded record, with the fields of both its key and its value.
type Record interface {
	// Type returns the number at the start of the key. Types 0 and 1 belong to __share_group_state.
	Type() int16
	GroupID() string

	writeKey(*codec.Encoder)
	readKey(*codec.Decoder)
	writeValue(*codec.Encoder)
	readValue(*codec.Decoder)
}

// Encode serializes the key and value of r, so that it can be appended to the log.
func Encode(r Record) coordinator.Record {
	e := codec.Encoder{B: make([]byte, 2, 64)} // the first two bytes are the value's version, 0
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

// Decode decodes a record. It returns nil and no error for an unknown type. For a tombstone only
// the fields of the key are set. The result shares no memory with the arguments.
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
