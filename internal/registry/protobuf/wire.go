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
//
// For a repeated field, [wireReader.split] returns runs instead: bytes has adjacent occurrences of
// the field with their tags, and [itemsOf] reads them. So a long list needs no memory of its own.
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
	case f.isDelimited:
		return protowire.StartGroupType
	case f.entry != nil:
		return protowire.BytesType
	}
	return f.typ.scalar().wireType()
}

func (f *field) isPackable() bool { return !f.isDelimited && f.wireType() != protowire.BytesType }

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
		var err error
		found, err = r.appendFields(found, m, part.bytes)
		if err != nil {
			return nil, err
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

// appendFields appends the values and runs in data to found. It skips a field that is unknown or
// has an unexpected wire type.
func (r *wireReader) appendFields(found []datum, m *message, data []byte) ([]datum, error) {
	const usualFields = 16
	slots := m.layout().byNumber
	found = slices.Grow(found, min(len(slots), len(data)/2, usualFields))
	var previous *slot
	for len(data) > 0 {
		number, wireType, d, size := consumeField(data)
		count := 1
		if s := slots[int(number)]; size >= 0 && s.accepts(wireType) {
			d.slot = s
			count = s.countValues(wireType, d.bytes)
		}
		r.values += count
		switch {
		case size < 0 || count < 0:
			return nil, fmt.Errorf("the data is not a message %s: a field is cut off or damaged", m)
		case !r.meter.Add(count):
			return nil, r.meter.Err()
		case r.values > maxValues:
			return nil, fmt.Errorf("the data has more than %d values", maxValues)
		case d.slot == nil:
		case !d.slot.isRepeated():
			found = append(found, d)
		case d.slot == previous:
			run := &found[len(found)-1]
			run.bytes = run.bytes[:len(run.bytes)+size]
		default:
			found = append(found, datum{slot: d.slot, bytes: data[:size]})
		}
		previous = d.slot
		data = data[size:]
	}
	return found, nil
}

// accepts reports whether a value of the field can have a wire type. s may be nil.
func (s *slot) accepts(wireType protowire.Type) bool {
	switch {
	case s == nil:
		return false
	case s.body() != nil:
		// Accept both encodings of a message. If a schema was registered as a binary descriptor,
		// its groups are stored as messages, and older releases gave delimited fields a length.
		return wireType == protowire.StartGroupType || wireType == protowire.BytesType
	}
	return wireType == s.wireType() || s.isPackedAs(wireType)
}

func (s *slot) isPackedAs(wireType protowire.Type) bool {
	return wireType == protowire.BytesType && s.isRepeated() && s.isPackable()
}

// countValues returns what one occurrence of the field counts toward maxValues, or -1 if its packed
// numbers are malformed.
func (s *slot) countValues(wireType protowire.Type, data []byte) int {
	count := 1
	switch {
	case wireType == protowire.StartGroupType:
		// A group has no length prefix, so its bytes are scanned again for each enclosing group.
		count += len(data) / 16
	case s.isPackedAs(wireType):
		for itemType := s.wireType(); len(data) > 0; count++ {
			_, size := consumeValue(0, itemType, data)
			if size < 0 {
				return -1
			}
			data = data[size:]
		}
	}
	return count
}

// itemsOf yields the values in the runs of a repeated field. [wireReader.split] has verified them.
func itemsOf(runs []datum) iter.Seq[datum] {
	return func(yield func(datum) bool) {
		for _, run := range runs {
			for data := run.bytes; len(data) > 0; {
				_, wireType, d, size := consumeField(data)
				if !run.slot.yieldItems(wireType, d, yield) {
					return
				}
				data = data[size:]
			}
		}
	}
}

func (s *slot) yieldItems(wireType protowire.Type, d datum, yield func(datum) bool) bool {
	if !s.isPackedAs(wireType) {
		return yield(d)
	}
	for itemType := s.wireType(); len(d.bytes) > 0; {
		item, size := consumeValue(0, itemType, d.bytes)
		if !yield(item) {
			return false
		}
		d.bytes = d.bytes[size:]
	}
	return true
}

// consumeField decodes a tag and its value. size is negative if the data is malformed.
func consumeField(data []byte) (number protowire.Number, wireType protowire.Type, d datum, size int) {
	number, wireType, tagSize := protowire.ConsumeTag(data)
	if tagSize < 0 {
		return 0, 0, d, tagSize
	}
	d, size = consumeValue(number, wireType, data[tagSize:])
	if size < 0 {
		return 0, 0, d, size
	}
	return number, wireType, d, tagSize + size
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
