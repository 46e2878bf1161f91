package dumplog

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/cli/java"
	"gregor/internal/coordinator/recordjson"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/tiered/catalog"
)

// dumpedText is a key or a payload as it is printed. A nil *dumpedText is not printed at all.
type dumpedText struct {
	text string
	json bool // the text is JSON
}

// decoder converts the key and value of a record to text. It is not called for control records.
type decoder func(r record.Record) (key, payload *dumpedText, err error)

// plainDecoder returns the decoder for ordinary topics, which decodes keys and values
// independently.
func plainDecoder(key, value func([]byte) (string, error)) decoder {
	return func(r record.Record) (k, v *dumpedText, err error) {
		if r.Key != nil {
			text, err := key(r.Key)
			if err != nil {
				return nil, nil, fmt.Errorf("key at offset %d: %w", r.Offset, err)
			}
			k = &dumpedText{text: text}
		}
		if r.Value != nil {
			text, err := value(r.Value)
			if err != nil {
				return nil, nil, fmt.Errorf("value at offset %d: %w", r.Offset, err)
			}
			v = &dumpedText{text: text}
		}
		return k, v, nil
	}
}

// fieldDecoder returns the built-in equivalent of one of Kafka's decoder classes.
func fieldDecoder(class string) (func([]byte) (string, error), error) {
	switch class[strings.LastIndex(class, ".")+1:] {
	case "StringDecoder":
		return func(b []byte) (string, error) { return java.Text(b), nil }, nil
	case "DefaultDecoder":
		return func(b []byte) (string, error) { return hex.EncodeToString(b), nil }, nil
	case "IntegerDecoder":
		return func(b []byte) (string, error) {
			if len(b) < 4 {
				return "", fmt.Errorf("an integer takes 4 bytes, not %d", len(b))
			}
			return strconv.FormatInt(int64(int32(binary.BigEndian.Uint32(b))), 10), nil
		}, nil
	case "LongDecoder":
		return func(b []byte) (string, error) {
			if len(b) < 8 {
				return "", fmt.Errorf("a long takes 8 bytes, not %d", len(b))
			}
			return strconv.FormatInt(int64(binary.BigEndian.Uint64(b)), 10), nil
		}, nil
	}
	//nolint:staticcheck // shown to the user as it is
	return nil, fmt.Errorf(
		"Unknown decoder %s. Java classes cannot be loaded: use StringDecoder, DefaultDecoder (prints hex), IntegerDecoder or LongDecoder of org.apache.kafka.tools.api.",
		class)
}

func metadataDecoder(r record.Record) (key, payload *dumpedText, err error) {
	// Every metadata record starts with frame version 1. For anything else, print Kafka's error
	// message.
	if frame, n := binary.Uvarint(r.Value); n > 0 && frame != 1 {
		return nil, &dumpedText{
			text: fmt.Sprintf(
				"Error at %d, skipping. Could not deserialize metadata record due to unknown frame version %d(only frame version 1 is supported)",
				r.Offset, frame),
		}, nil
	}
	v, err := metadata.Parse(r.Value)
	if err != nil {
		return nil, &dumpedText{text: fmt.Sprintf("Error at %d, skipping. %v", r.Offset, err)}, nil
	}
	return nil, &dumpedText{v.JSON(), true}, nil
}

// remoteMetadataDecoder decodes the records of __remote_log_metadata, which have no keys.
func remoteMetadataDecoder(r record.Record) (key, payload *dumpedText, err error) {
	decoded, err := catalog.Decode(r.Value)
	if err != nil {
		return nil, &dumpedText{text: fmt.Sprintf("Error at offset %d, skipping. %v", r.Offset, err)}, nil
	}
	return nil, &dumpedText{text: decoded.String()}, nil
}

// coordinatorDecoder decodes the records of a group, transaction or share coordinator.
type coordinatorDecoder struct {
	topic string // named in the error message for a record without a key
	types recordjson.Types
}

func offsetsDecoder() *coordinatorDecoder {
	return &coordinatorDecoder{"offset topic", recordjson.TypesOf(ident.OffsetsTopic)}
}

func transactionDecoder() *coordinatorDecoder {
	return &coordinatorDecoder{"transaction topic", recordjson.TypesOf(ident.TransactionsTopic)}
}

func shareStateDecoder() *coordinatorDecoder {
	return &coordinatorDecoder{"share group state topic", recordjson.TypesOf(ident.ShareStateTopic)}
}

func (d *coordinatorDecoder) decode(r record.Record) (key, payload *dumpedText, err error) {
	if r.Key == nil {
		//nolint:staticcheck // Kafka's words
		return nil, nil, fmt.Errorf("Failed to decode message at offset %d using %s decoder (message had a missing key)", r.Offset, d.topic)
	}
	decoded, err := d.types.Decode(r.Key, r.Value)
	switch {
	case errors.Is(err, recordjson.ErrUnknownType):
		return &dumpedText{text: fmt.Sprintf("Unknown record type %d at offset %d, skipping.", decoded.Type, r.Offset)}, nil, nil
	case err != nil:
		return &dumpedText{text: fmt.Sprintf("Error at offset %d, skipping. %v", r.Offset, err)}, nil, nil
	}
	key = &dumpedText{fmt.Sprintf(`{"type":"%d","data":%s}`, decoded.Type, decoded.Key), true}
	if r.Value == nil {
		return key, &dumpedText{text: "<DELETE>"}, nil
	}
	return key, &dumpedText{fmt.Sprintf(`{"version":"%d","data":%s}`, decoded.Version, decoded.Value), true}, nil
}
