// Package framing reads and writes the bytes that identify the schema of a record, in the wire
// format of Confluent's serializers.
//
// There are two forms. Either the key or value is prefixed with the byte 0 and a four-byte id, or a
// record header contains the byte 1 and the guid, and the data has no prefix. For Protobuf, the id
// or guid is followed by indexes that select a message of the schema.
package framing

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// The record headers that may identify the schema. A header takes precedence over a prefix in the
// data.
const (
	KeyHeader   = "__key_schema_id"
	ValueHeader = "__value_schema_id"
)

const (
	magicID   = 0
	magicGUID = 1
)

// ErrIndexes means that the bytes after a schema id are not valid Protobuf message indexes; see
// [CutIndexes].
var ErrIndexes = errors.New("the schema id is not followed by the indexes of a Protobuf message")

// Name is the id or the guid of a schema.
type Name struct {
	ID     int32
	GUID   [16]byte
	IsGUID bool
}

// String formats an id as a decimal number, and a guid as a UUID.
func (n Name) String() string {
	if !n.IsGUID {
		return strconv.Itoa(int(n.ID))
	}
	g := hex.EncodeToString(n.GUID[:])
	return g[:8] + "-" + g[8:12] + "-" + g[12:16] + "-" + g[16:20] + "-" + g[20:]
}

// ParseName parses a schema's decimal id or its GUID. The dashes in a GUID are optional.
func ParseName(text string) (Name, error) {
	if guid, err := hex.DecodeString(strings.ReplaceAll(text, "-", "")); err == nil && len(guid) == 16 {
		return Name{GUID: [16]byte(guid), IsGUID: true}, nil
	}
	id, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return Name{}, fmt.Errorf("%q is neither the id nor the guid of a schema", text)
	}
	return Name{ID: int32(id)}, nil
}

// Cut decodes the schema id or guid at the start of a key, value or header, and returns the
// remaining bytes.
func Cut(b []byte) (name Name, rest []byte, ok bool) {
	switch {
	case len(b) >= 5 && b[0] == magicID:
		return Name{ID: int32(binary.BigEndian.Uint32(b[1:]))}, b[5:], true
	case len(b) >= 17 && b[0] == magicGUID:
		return Name{GUID: [16]byte(b[1:17]), IsGUID: true}, b[17:], true
	}
	return Name{}, b, false
}

// Append appends the magic byte and the id or guid to b.
func Append(b []byte, name Name) []byte {
	if name.IsGUID {
		return append(append(b, magicGUID), name.GUID[:]...)
	}
	return binary.BigEndian.AppendUint32(append(b, magicID), uint32(name.ID))
}
