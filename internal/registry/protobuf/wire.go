package protobuf

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"gregor/internal/registry/schema"
)

// maxValues limits the number of values in one record, which bounds the memory for decoding it.
const maxValues = 2_000_000

// datum is one value on the wire: a number, or bytes.
type datum struct {
	slot  *slot
	raw   uint64
	bytes []byte
}

// body returns the message type of the field's values, which for a map is the entry type. It
// returns nil for scalars and enums.
func (f *field) body() *message { return cmp.Or(f.entry, f.typ.message) }

func (f *field) wireType() protowire.Type {
	switch {
	case f.isGroup:
		return protowire.StartGroupType
	case f.entry != nil:
		return protowire.BytesType
	}
	return f.typ.scalar().wireType()
}

func (f *field) isPackable() bool { return !f.isGroup && f.wireType() != protowire.BytesType }

// wireReader decodes the wire format of one record, and enforces the limits on its depth and number
// of values.
type wireReader struct {
	values int
	meter  *schema.Meter // set only when the data is a schema's descriptor
}

// split decodes a message into the values of its known fields, sorted by field number. Protobuf
// allows a nested message to be encoded in several pieces, which the decoder must merge. The parts
// argument lists these pieces.
func (r *wireReader) split(m *message, parts []datum, depth int) ([]datum, error) {
	if depth > schema.MaxDepth {
		return nil, fmt.Errorf("the data is nested deeper than %d levels", schema.MaxDepth)
	}
	var found []datum
	for _, part := range parts {
		for data := part.bytes; len(data) > 0; {
			var size int
			before := r.values
			found, size = r.appendField(found, m.layout(), data)
			if !r.meter.Add(r.values - before) {
				return nil, r.meter.Err()
			}
			if r.values > maxValues {
				return nil, fmt.Errorf("the data has more than %d values", maxValues)
			}
			if size < 0 {
				return nil, fmt.Errorf("the data is not a message %s: a field is cut off or damaged", m)
			}
			data = data[size:]
		}
	}
	if len(m.oneofs) > 0 {
		found = keepLastOfOneofs(found)
	}
	sortByNumber(found)
	return found, nil
}

func sortByNumber(all []datum) {
	slices.SortStableFunc(all, func(a, b datum) int { return compareSlots(a.slot, b.slot) })
}

func compareSlots(a, b *slot) int { return cmp.Compare(a.number, b.number) }

// appendField decodes one field from data, and appends its values to found. It skips a field that
// is unknown or has an unexpected wire type. size is the number of bytes consumed, or negative if
// the data is malformed.
func (r *wireReader) appendField(found []datum, l *layout, data []byte) (_ []datum, size int) {
	number, wireType, tagSize := protowire.ConsumeTag(data)
	if tagSize < 0 {
		return nil, tagSize
	}
	d, size := consumeValue(number, wireType, data[tagSize:])
	if size < 0 {
		return nil, size
	}
	r.values++
	d.slot = l.byNumber[int(number)]
	switch s := d.slot; {
	case s == nil:
	case wireType == protowire.StartGroupType && s.body() != nil:
		// Accept Protobuf's group encoding for any message field. If a schema was registered as a
		// binary descriptor, its groups are stored as messages.
		//
		// A group has no length prefix, so its bytes are scanned once for each enclosing group.
		// Count that work against the limit on the number of values.
		r.values += size / 16
		found = append(found, d)
	case wireType == s.wireType():
		found = append(found, d)
	case wireType == protowire.BytesType && s.isRepeated() && s.isPackable():
		var ok bool
		found, ok = r.appendPacked(found, s, d.bytes)
		if !ok {
			return nil, -1
		}
	}
	return found, tagSize + size
}

func (r *wireReader) appendPacked(found []datum, s *slot, data []byte) (_ []datum, ok bool) {
	for ; len(data) > 0 && r.values <= maxValues; r.values++ {
		d, size := consumeValue(0, s.wireType(), data)
		if size < 0 {
			return nil, false
		}
		d.slot = s
		found = append(found, d)
		data = data[size:]
	}
	return found, true
}

func consumeValue(number protowire.Number, wireType protowire.Type, data []byte) (d datum, size int) {
	switch wireType {
	case protowire.VarintType:
		d.raw, size = protowire.ConsumeVarint(data)
	case protowire.Fixed32Type:
		raw, size := protowire.ConsumeFixed32(data)
		return datum{raw: uint64(raw)}, size
	case protowire.Fixed64Type:
		d.raw, size = protowire.ConsumeFixed64(data)
	case protowire.BytesType:
		d.bytes, size = protowire.ConsumeBytes(data)
	case protowire.StartGroupType:
		d.bytes, size = protowire.ConsumeGroup(number, data)
	default:
		size = -1
	}
	return d, size
}

// keepLastOfOneofs drops the values of oneof fields that are overridden by a later, different field
// of the same oneof.
func keepLastOfOneofs(found []datum) []datum {
	// The loop runs backward, so the first field that it sees of each oneof wins. This map holds
	// the winners. An entry becomes nil at a different field of the same oneof, which discards all
	// earlier values.
	last := map[*oneof]*slot{}
	for i, d := range slices.Backward(found) {
		o := d.slot.oneof
		switch winner, seen := last[o]; {
		case o == nil:
		case !seen:
			last[o] = d.slot
		case winner != d.slot:
			last[o] = nil
			found[i].slot = nil
		}
	}
	return slices.DeleteFunc(found, func(d datum) bool { return d.slot == nil })
}

// valuesOf returns the decoded values with the given field number. The list must be sorted by field
// number.
func valuesOf(found []datum, number int) []datum {
	compare := func(d datum, number int) int { return cmp.Compare(d.slot.number, number) }
	start, _ := slices.BinarySearchFunc(found, number, compare)
	end, _ := slices.BinarySearchFunc(found, number+1, compare)
	return found[start:end]
}

// slotsOf yields the distinct fields of the given values, which must be sorted by field.
func slotsOf(found []datum) iter.Seq[*slot] {
	return func(yield func(*slot) bool) {
		for i, d := range found {
			if (i == 0 || found[i-1].slot != d.slot) && !yield(d.slot) {
				return
			}
		}
	}
}

// lastOf returns the last value, which is the effective value of a non-repeated scalar field. It
// returns the zero datum if values is empty.
func lastOf(values []datum) datum {
	if len(values) == 0 {
		return datum{}
	}
	return values[len(values)-1]
}

// appendTo appends the field's tag and the value d in wire format.
func (f *field) appendTo(out []byte, d datum) []byte {
	return f.appendValue(protowire.AppendTag(out, protowire.Number(f.number), f.wireType()), d)
}

func (f *field) appendValue(out []byte, d datum) []byte {
	switch f.wireType() {
	case protowire.VarintType:
		return protowire.AppendVarint(out, d.raw)
	case protowire.Fixed32Type:
		return protowire.AppendFixed32(out, uint32(d.raw))
	case protowire.Fixed64Type:
		return protowire.AppendFixed64(out, d.raw)
	case protowire.StartGroupType:
		return protowire.AppendGroup(out, protowire.Number(f.number), d.bytes)
	}
	return protowire.AppendBytes(out, d.bytes)
}
