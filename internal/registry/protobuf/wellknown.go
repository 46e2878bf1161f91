package protobuf

import (
	"encoding/base64"
	"strings"

	"gregor/internal/registry/jsontree"
)

const nullValueName = googlePrefix + "NullValue"

// wellKnown returns the built-in definition of m if m is a well-known type with a special JSON
// form, and otherwise nil. Callers must use that definition instead of m, because a referenced
// schema may redefine the name with arbitrary fields.
func wellKnown(m *message) *message {
	switch name := strings.TrimPrefix(m.fullName, googlePrefix); name {
	case "Any", "Timestamp", "Duration", "FieldMask", "Value", "Struct", "ListValue",
		"BoolValue", "BytesValue", "StringValue", "FloatValue", "DoubleValue", "Int32Value", "Int64Value", "UInt32Value", "UInt64Value":
		return googleMessage(name)
	}
	return nil
}

// hasNullAsValue reports whether null in JSON sets the field, instead of leaving it unset.
func (f *field) hasNullAsValue() bool {
	return !f.isRepeated() && (f.typ.fullName == nullValueName || f.typ.fullName == googlePrefix+"Value")
}

// packedType returns the message type for the type URL of a google.protobuf.Any, or nil. The URL is
// only a name, and is never opened.
func (s *symbols) packedType(url string) *message {
	return s.definition("." + url[strings.LastIndexByte(url, '/')+1:]).message
}

func (d *decoder) wellKnown(m *message, found []datum) {
	first, second := lastOf(valuesOf(found, 1)), lastOf(valuesOf(found, 2))
	seconds, nanos := int64(first.raw), int64(int32(second.raw))
	switch m.name {
	case "Any":
		d.any(string(first.bytes), second)
	case "Timestamp":
		if !d.timestamp(seconds, nanos) {
			d.failf("%d seconds and %d nanoseconds are not a timestamp in the years 1 to 9999", seconds, nanos)
		}
	case "Duration":
		if !d.duration(seconds, nanos) {
			d.failf("%d seconds and %d nanoseconds are not a duration", seconds, nanos)
		}
	case "FieldMask":
		d.fieldMask(found)
	case "Value":
		if len(found) == 0 {
			d.write("null")
		} else {
			d.single(found[0].slot, found)
		}
	// The remaining well-known types are printed as the value of their only field.
	default:
		d.field(m.layout().byNumber[1], found)
	}
}

// any prints a google.protobuf.Any. If the packed type is unknown, it prints the data in base64.
func (d *decoder) any(url string, packed datum) {
	if url == "" && len(packed.bytes) == 0 {
		d.write("{}")
		return
	}
	d.write("{")
	d.key("@type")
	d.writeString(url)
	switch m := d.symbols.packedType(url); {
	case m == nil:
		d.key("value")
		d.writeString(base64.StdEncoding.EncodeToString(packed.bytes))
	case wellKnown(m) != nil:
		d.key("value")
		d.message(m, naturalFormOf(m, nil), []datum{packed})
	default:
		d.members(m, []datum{packed})
	}
	d.write("}")
}

func (e *encoder) wellKnown(m *message, v *jsontree.Value) []byte {
	var first, second datum
	slots := m.layout().byNumber
	switch m.name {
	case "Any":
		first.bytes, second.bytes = e.any(v)
	case "Timestamp":
		first.raw, second.raw = e.timestamp(e.standardTime(v), v)
	case "Duration":
		first.raw, second.raw = e.duration(v)
	case "FieldMask":
		return e.appendField(nil, slots[1], e.fieldMask(v))
	case "Value":
		numbers := [...]int{
			jsontree.Null:   1,
			jsontree.Number: 2,
			jsontree.String: 3,
			jsontree.Bool:   4,
			jsontree.Object: 5,
			jsontree.Array:  6,
		}
		return e.appendField(nil, slots[numbers[v.Kind]], v)
	default:
		return e.appendField(nil, slots[1], v)
	}
	return slots[2].appendSingle(slots[1].appendSingle(nil, first), second)
}

func (e *encoder) any(v *jsontree.Value) (url, packed []byte) {
	name, value := v.Get("@type"), v.Get("value")
	if !name.Is(jsontree.String) {
		if !v.Is(jsontree.Object) || len(v.Members) > 0 {
			e.failExpecting(`an object with "@type"`, v)
		}
		return nil, nil
	}
	v.Delete("@type")
	hasOnlyValue := value != nil && len(v.Members) == 1
	switch m := e.symbols.packedType(name.Text); {
	case m == nil && hasOnlyValue:
		packed = e.bytes(value)
	case m == nil:
		e.failf(`the schema does not define %.200s; give its bytes in base64 as "value"`, name.Text)
	case wellKnown(m) == nil:
		packed = e.members(m, v.Members)
	case hasOnlyValue:
		packed = e.message(m, naturalFormOf(m, nil), value)
	default:
		e.failExpecting(`only "value" beside "@type"`, v)
	}
	return []byte(name.Text), packed
}
