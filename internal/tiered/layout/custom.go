package layout

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// CustomField selects a field that Upload includes in a segment's custom metadata. The value is the
// field's tag.
type CustomField int

// These are the custom metadata fields that Aiven's plugin defines.
const (
	RemoteSize   CustomField = iota // total size of the segment's three objects
	ObjectPrefix                    // the prefix of the object keys
	ObjectKey                       // the object keys without prefix and suffix
)

// ParseCustomField parses a field name as it appears in the settings of Aiven's plugin.
func ParseCustomField(name string) (CustomField, error) {
	i := slices.Index([]string{"REMOTE_SIZE", "OBJECT_PREFIX", "OBJECT_KEY"}, name)
	if i < 0 {
		return 0, fmt.Errorf("%q is not a field of the custom metadata; use REMOTE_SIZE, OBJECT_PREFIX or OBJECT_KEY", name)
	}
	return CustomField(i), nil
}

var errBadCustom = errors.New("the custom metadata is not a list of tagged fields")

// encodeCustom writes the fields as the tagged fields of Kafka's protocol. It returns nil if there
// are none.
func encodeCustom(fields []CustomField, size int64, prefix, path string) []byte {
	fields = slices.Compact(slices.Sorted(slices.Values(fields)))
	if len(fields) == 0 {
		return nil
	}
	out := binary.AppendUvarint(nil, uint64(len(fields)))
	for _, field := range fields {
		var value []byte
		switch field {
		case RemoteSize:
			value = binary.AppendVarint(nil, size)
		case ObjectPrefix:
			value = compactString(prefix)
		case ObjectKey:
			value = compactString(path)
		}
		out = binary.AppendUvarint(out, uint64(field))
		out = binary.AppendUvarint(out, uint64(len(value)))
		out = append(out, value...)
	}
	return out
}

func compactString(s string) []byte {
	return append(binary.AppendUvarint(nil, uint64(len(s)+1)), s...)
}

// customLocation holds the key prefix and path from a segment's custom metadata. A field is nil if
// the metadata omits it.
type customLocation struct {
	prefix, path *string
}

func decodeCustom(data []byte) (customLocation, error) {
	var location customLocation
	if len(data) == 0 {
		return location, nil
	}
	count, data, ok := cutUvarint(data)
	if !ok {
		return location, errBadCustom
	}
	for range count {
		tag, rest, tagOK := cutUvarint(data)
		size, rest, sizeOK := cutUvarint(rest)
		if !tagOK || !sizeOK || size > uint64(len(rest)) {
			return location, errBadCustom
		}
		data = rest[size:]
		if tag != uint64(ObjectPrefix) && tag != uint64(ObjectKey) {
			continue
		}
		length, value, ok := cutUvarint(rest[:size])
		if !ok || length != uint64(len(value)+1) {
			return location, errBadCustom
		}
		if tag == uint64(ObjectPrefix) {
			location.prefix = new(string(value))
		} else {
			location.path = new(string(value))
		}
	}
	return location, nil
}

func cutUvarint(data []byte) (value uint64, rest []byte, ok bool) {
	value, n := binary.Uvarint(data)
	if n <= 0 {
		return 0, nil, false
	}
	return value, data[n:], true
}
