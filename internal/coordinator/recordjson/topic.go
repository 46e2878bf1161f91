package recordjson

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
)

// ErrUnknownType is returned for a record whose type is not in records.txt.
var ErrUnknownType = errors.New("unknown record type")

// Types maps each record type of a coordinator's topic to its name, without the suffix Key or
// Value.
type Types map[int16]string

// TypesOf returns the record types of a topic. The result is empty unless the topic belongs to a
// coordinator.
func TypesOf(topic string) Types {
	types := Types{}
	inTopic := false
	for line := range strings.Lines(descriptions) {
		if heading, ok := strings.CutPrefix(line, "# "); ok {
			inTopic = strings.TrimSpace(heading) == topic
		}
		if name, _, ok := strings.Cut(line, "Key "); ok && inTopic {
			types[Records()[name+"Key"].ID] = name
		}
	}
	return types
}

// Decoded is a record of a coordinator's topic, rendered as JSON.
type Decoded struct {
	Type, Version int16
	Key, Value    string // JSON; Value is "" in a tombstone
}

// Decode renders a record as JSON. The key begins with the record's type, and the value with its
// version. If the error is ErrUnknownType, d.Type is still set.
func (t Types) Decode(key, value []byte) (d Decoded, err error) {
	if len(key) < 2 {
		return d, ErrShortRecord
	}
	d.Type = int16(binary.BigEndian.Uint16(key))
	name, known := t[d.Type]
	if !known {
		return d, ErrUnknownType
	}
	if d.Key, err = RecordJSON(Records()[name+"Key"].Versions[0], key[2:], nil); err != nil {
		return d, fmt.Errorf("key: %w", err)
	}
	if value == nil {
		return d, nil
	}
	if len(value) < 2 {
		return d, ErrShortRecord
	}
	d.Version = int16(binary.BigEndian.Uint16(value))
	s := Records()[name+"Value"].Versions[d.Version]
	if s == nil {
		return d, fmt.Errorf("%sValue has no version %d", name, d.Version)
	}
	var inside func(string, []byte) (string, bool)
	if name == "GroupMetadata" {
		inside = embeddedProtocol(value)
	}
	if d.Value, err = RecordJSON(s, value[2:], inside); err != nil {
		return d, fmt.Errorf("value: %w", err)
	}
	return d, nil
}

// embeddedProtocol returns a function that renders the subscriptions and assignments in the record
// of a classic group. It returns nil unless the group's protocol type is "consumer". The function
// returns false for bytes that it cannot parse.
func embeddedProtocol(group []byte) func(string, []byte) (string, bool) {
	head := &Schema{Kind: "struct", Fields: []SchemaField{{Name: "protocolType", Tag: -1, Schema: &Schema{Kind: "string"}}}}
	if binary.BigEndian.Uint16(group) >= 4 { // the first flexible version
		head.Fields[0].Schema.Compact = true
	}
	if json, err := RecordJSON(head, group[2:], nil); err != nil || json != `{"protocolType":"consumer"}` {
		return nil
	}
	names := map[string]string{"subscription": "ConsumerProtocolSubscription", "assignment": "ConsumerProtocolAssignment"}
	return func(field string, value []byte) (string, bool) {
		if len(value) < 2 {
			return "", false
		}
		s := Records()[names[field]]
		version := int16(binary.BigEndian.Uint16(value))
		if s == nil || s.Versions[version] == nil {
			return "", false
		}
		json, err := RecordJSON(s.Versions[version], value[2:], nil)
		return json, err == nil
	}
}
