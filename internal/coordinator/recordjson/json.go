package recordjson

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"

	"gregor/internal/coordinator/txn"
)

// ErrShortRecord is returned for a record that is truncated or contains an invalid length.
var ErrShortRecord = errors.New("lengths do not fit")

// RecordJSON renders body, whose schema is s, as Kafka's JSON converters do:
//   - There are no spaces.
//   - Tagged fields appear only if they differ from their default.
//   - UUIDs are 22 characters long.
//   - Bytes fields are in base64, unless the optional callback supplies their JSON.
func RecordJSON(s *Schema, body []byte, inside func(field string, value []byte) (string, bool)) (string, error) {
	d := recordDecoder{p: body, decodeBytes: inside}
	json := d.value(s, "")
	if d.bad {
		return "", fmt.Errorf("%w: %d bytes", ErrShortRecord, len(body))
	}
	return json, nil
}

// recordDecoder reads the fields of a record. On the first error it sets d.bad, and its results
// must then be ignored.
type recordDecoder struct {
	p   []byte
	bad bool
	// decodeBytes optionally renders the contents of a bytes field. If it is nil or returns false,
	// the field is printed in base64.
	decodeBytes func(field string, value []byte) (string, bool)
}

func (d *recordDecoder) take(n uint64) []byte {
	if d.bad || n > uint64(len(d.p)) {
		d.bad, d.p = true, nil
		return nil
	}
	b := d.p[:n]
	d.p = d.p[n:]
	return b
}

func (d *recordDecoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.p)
	if n <= 0 {
		d.bad, d.p = true, nil
		return 0
	}
	d.p = d.p[n:]
	return v
}

func (d *recordDecoder) number(size uint64) int64 {
	b := d.take(size)
	if b == nil {
		return 0
	}
	switch size {
	case 1:
		return int64(int8(b[0]))
	case 2:
		return int64(int16(binary.BigEndian.Uint16(b)))
	case 4:
		return int64(int32(binary.BigEndian.Uint32(b)))
	}
	return int64(binary.BigEndian.Uint64(b))
}

// length reads the length prefix of a string, bytes or array. It returns -1 for null.
func (d *recordDecoder) length(s *Schema) int64 {
	switch {
	case s.Compact:
		return int64(d.uvarint()) - 1
	case s.Kind == "string":
		return d.number(2)
	}
	return d.number(4)
}

func (d *recordDecoder) value(s *Schema, name string) string {
	switch s.Kind {
	case "int8":
		return strconv.FormatInt(d.number(1), 10)
	case "transactionState": // an int8, which Kafka's tools show by its name
		return QuoteJSON(txn.State(d.number(1)).String())
	case "int16":
		return strconv.FormatInt(d.number(2), 10)
	case "uint16":
		return strconv.FormatInt(d.number(2)&0xffff, 10)
	case "int32":
		return strconv.FormatInt(d.number(4), 10)
	case "int64":
		return strconv.FormatInt(d.number(8), 10)
	case "boolean":
		return strconv.FormatBool(d.number(1) != 0)
	case "uuid":
		return `"` + base64.RawURLEncoding.EncodeToString(d.take(16)) + `"`
	case "string", "bytes":
		n := d.length(s)
		if n == -1 {
			return "null"
		}
		b := d.take(uint64(n))
		if s.Kind == "string" {
			return QuoteJSON(string(b))
		}
		if d.decodeBytes != nil {
			if json, ok := d.decodeBytes(name, b); ok {
				return json
			}
		}
		return `"` + base64.StdEncoding.EncodeToString(b) + `"`
	case "array":
		return d.array(s, name)
	case "struct":
		if s.nullable && d.number(1) < 0 {
			return "null"
		}
		return d.structure(s)
	}
	d.bad = true
	return ""
}

func (d *recordDecoder) array(s *Schema, name string) string {
	n := d.length(s)
	if n == -1 {
		return "null"
	}
	// Every element has at least one byte, so a larger count is corrupt.
	if n < 0 || n > int64(len(d.p)) {
		d.bad = true
		return ""
	}
	json := []byte{'['}
	for i := range n {
		if i > 0 {
			json = append(json, ',')
		}
		json = append(json, d.value(s.element, name)...)
		if d.bad {
			return ""
		}
	}
	return string(append(json, ']'))
}

func (d *recordDecoder) structure(s *Schema) string {
	values := make([]string, len(s.Fields))
	for i, f := range s.Fields {
		if f.Tag < 0 {
			values[i] = d.value(f.Schema, f.Name)
		} else {
			values[i] = f.defaultJSON()
		}
	}
	if s.tagged {
		d.tags(s, values)
	}
	json := []byte{'{'}
	for i, f := range s.Fields {
		if f.Tag >= 0 && values[i] == f.defaultJSON() {
			continue
		}
		if len(json) > 1 {
			json = append(json, ',')
		}
		json = append(append(json, QuoteJSON(f.Name)...), ':')
		json = append(json, values[i]...)
	}
	return string(append(json, '}'))
}

func (d *recordDecoder) tags(s *Schema, values []string) {
	for n := d.uvarint(); n > 0 && !d.bad; n-- {
		tag := d.uvarint()
		section := recordDecoder{p: d.take(d.uvarint()), decodeBytes: d.decodeBytes}
		for i, f := range s.Fields {
			if f.Tag >= 0 && uint64(f.Tag) == tag {
				values[i] = section.taggedValue(f)
				d.bad = d.bad || section.bad
			}
		}
	}
}

// taggedValue reads the value of a tagged field. In a tagged field, the prefix that says whether a
// struct is null is a varint. Elsewhere it is an int8.
func (d *recordDecoder) taggedValue(f SchemaField) string {
	if f.Schema.Kind == "struct" && f.Schema.nullable {
		if d.uvarint() == 0 {
			return "null"
		}
		return d.structure(f.Schema)
	}
	return d.value(f.Schema, f.Name)
}

// defaultJSON is the JSON of a tagged field's default.
func (f *SchemaField) defaultJSON() string {
	if f.Schema.Kind == "uuid" || f.Schema.Kind == "string" {
		return QuoteJSON(f.fallback)
	}
	return f.fallback
}

// QuoteJSON returns s as a JSON string. Unlike encoding/json, it escapes only the characters that
// JSON requires.
func QuoteJSON(s string) string {
	const hex = "0123456789ABCDEF"
	b := []byte{'"'}
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r == '\n':
			b = append(b, `\n`...)
		case r == '\r':
			b = append(b, `\r`...)
		case r == '\t':
			b = append(b, `\t`...)
		case r == '\b':
			b = append(b, `\b`...)
		case r == '\f':
			b = append(b, `\f`...)
		case r < 0x20:
			b = append(b, '\\', 'u', '0', '0', hex[r>>4], hex[r&15])
		default:
			b = append(b, string(r)...)
		}
	}
	return string(append(b, '"'))
}
