// Package framing reads and writes the bytes by which a record names its schema, as Confluent's serializers do.
//
// A key or value begins with the byte 0 and the id in four bytes. Or a header of the record has the byte 1 and the guid, and the data is
// bare. For Protobuf the indexes of the message follow the id or the guid.
package framing

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// The headers that may name the schema. They come before a prefix of the data.
const (
	KeyHeader   = "__key_schema_id"
	ValueHeader = "__value_schema_id"
)

const (
	magicID   = 0
	magicGUID = 1
)

// ErrIndexes says that the bytes after an id are not the indexes of a Protobuf message.
var ErrIndexes = errors.New("the schema id is not followed by the indexes of a Protobuf message")

// Name is the id or the guid of a schema.
type Name struct {
	ID     int32
	GUID   [16]byte
	IsGUID bool
}

// String is the id as a number, or the guid as a UUID.
func (n Name) String() string {
	if !n.IsGUID {
		return strconv.Itoa(int(n.ID))
	}
	g := hex.EncodeToString(n.GUID[:])
	return g[:8] + "-" + g[8:12] + "-" + g[12:16] + "-" + g[16:20] + "-" + g[20:]
}

// ParseName is the reverse of String.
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

// Cut takes the name from the front of a key, a value or a header.
func Cut(b []byte) (name Name, rest []byte, ok bool) {
	switch {
	case len(b) >= 5 && b[0] == magicID:
		return Name{ID: int32(binary.BigEndian.Uint32(b[1:]))}, b[5:], true
	case len(b) >= 17 && b[0] == magicGUID:
		return Name{GUID: [16]byte(b[1:17]), IsGUID: true}, b[17:], true
	}
	return Name{}, b, false
}

// Append is the reverse of Cut.
func Append(b []byte, name Name) []byte {
	if name.IsGUID {
		return append(append(b, magicGUID), name.GUID[:]...)
	}
	return binary.BigEndian.AppendUint32(append(b, magicID), uint32(name.ID))
}
