package protobuf

import (
	"fmt"

	"gregor/internal/registry/schema"
)

// readAggregate decodes a message of descriptor.proto into a text-format value, with the fields in
// declaration order.
func (r *wireReader) readAggregate(m *message, parts []datum, depth int) (value, error) {
	r.meter.Add(1) // count this message towards the memory limit
	found, err := r.split(m, parts, depth)
	if err != nil {
		return value{}, err
	}
	result := aggregate()
	for _, f := range m.fields {
		values := valuesOf(found, f.number)
		if len(values) == 0 || !f.isStored() {
			continue
		}
		read := r.readSingle
		if f.isRepeated() {
			read = r.readList
		}
		v, err := read(f, values, depth)
		if err != nil {
			return value{}, err
		}
		if v.isPresent() {
			result.add(f.name, v)
		}
	}
	return result, nil
}

// isStored reports whether a field of descriptor.proto is kept when a schema is converted from or
// to a descriptor.
func (f *field) isStored() bool { return !f.options.standard("records_only").isTrue() }

func (r *wireReader) readList(f *field, values []datum, depth int) (value, error) {
	var items []value
	for one := range itemsOf(values) {
		item, err := r.readSingle(f, []datum{one}, depth)
		if err != nil {
			return value{}, err
		}
		items = append(items, item.elements()...)
	}
	return list(items), nil
}

// readSingle decodes one value of a field. For an unknown enum number, it returns an absent value.
func (r *wireReader) readSingle(f *field, values []datum, depth int) (value, error) {
	switch d := lastOf(values); {
	case f.body() != nil:
		return r.readAggregate(f.body(), values, depth+1)
	case !f.isPackable():
		return quoted(string(d.bytes)), nil
	case f.typ.enum == nil:
		return word(f.typ.scalar().formatInteger(d.raw)), nil
	case f.typ.enum.constantOf(d) != nil:
		return word(f.typ.enum.constantOf(d).name), nil
	}
	return value{}, nil
}

func (e *enum) constantOf(d datum) *constant { return e.byNumber[int(int32(d.raw))] }

// aggregateWriter encodes a text-format value in the Protobuf wire format; it is the inverse of
// readAggregate. It limits its work, because a small schema can expand to a huge descriptor, for
// example through repeated full names.
type aggregateWriter struct {
	work int
}

func (w *aggregateWriter) isFull() bool { return w.work > schema.MaxTotalBytes }

func writeAggregate(m *message, v value) ([]byte, error) {
	var w aggregateWriter
	data := w.message(m, v)
	if w.isFull() {
		return nil, fmt.Errorf("%w: its descriptor has more than %d bytes", schema.ErrTooLarge, schema.MaxTotalBytes)
	}
	return data, nil
}

// message serializes v as a message of type m. A repeated field may be given as a list or as a
// repeated key. Unknown keys and values of the wrong type are skipped, because the parser does not
// validate options.
func (w *aggregateWriter) message(m *message, v value) []byte {
	var all []datum
	for _, e := range v.entries {
		if w.isFull() {
			return nil
		}
		w.work += 1 + len(e.key)/16
		s := m.layout().byName[e.key]
		for _, item := range e.value.elements() {
			w.work += 1 + len(item.text)
			if d, ok := w.datum(s, item); ok {
				all = append(all, d)
			}
		}
	}
	sortByNumber(all)
	var out []byte
	for _, d := range all {
		out = d.slot.appendTo(out, d)
	}
	return out
}

func (w *aggregateWriter) datum(s *slot, v value) (d datum, ok bool) {
	switch {
	case s == nil:
		return datum{}, false
	case s.body() != nil:
		return datum{slot: s, bytes: w.message(s.body(), v)}, v.kind == aggregateValue
	case !s.isPackable():
		return datum{slot: s, bytes: []byte(v.text)}, v.isScalar() && (v.text != "" || !s.omitsZero)
	}
	raw, ok := s.typ.parse(v.text, 0)
	return datum{slot: s, raw: raw}, ok
}
