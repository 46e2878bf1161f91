package protobuf

import (
	"slices"
	"time"

	"gregor/internal/base/when"
	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/natural"
)

// DecodeNatural differs from Decode in four ways:
//
//   - Integers of 64 bits are numbers.
//   - An unset field that has presence is left out, because encoding its default would set it.
//   - Decimals, dates and times are one value each; see [naturalForm].
//   - A record whose type is uncertain says so; see [mayAlsoBeKey].
func (p *parsed) DecodeNatural(data []byte, indexes []int) ([]byte, error) {
	return p.decode(data, indexes, true)
}

// EncodeNatural accepts what DecodeNatural prints, and all that Encode accepts.
func (p *parsed) EncodeNatural(json []byte, message string) (data []byte, indexes []int, err error) {
	return p.encode(json, message, true)
}

// mayAlsoBeKey is a member that lists the other types that a record may have; see
// [parsed.messageOf]. The encoder refuses that member: a guess may have cut a number or dropped a
// field, and the new record would no longer be marked.
const mayAlsoBeKey = "@mayAlsoBe"

// ambiguous prints a record as a value of m, and names the other messages that fit.
func (d *decoder) ambiguous(m *message, others []string, data []byte) {
	d.depth++
	d.write("{")
	d.members(m, []datum{{bytes: data}})
	d.key(mayAlsoBeKey)
	d.out = jsontree.NewStrings(others).Append(d.out, jsontree.Style{})
	d.write("}")
	d.depth--
}

// naturalForm converts a message that people write as one number or string. A value that has no
// such form, as a date without a year, is an object of its fields like any other message.
type naturalForm interface {
	// print writes the value, or writes nothing and returns false.
	print(d *decoder, fields components) bool
	parse(e *encoder, v *jsontree.Value) components
}

// components are the values of the fields of a message with a natural form, from number 1 on.
type components [4]datum

func (c components) int32At(i int) int { return int(int32(c[i].raw)) }

func componentsOf(numbers ...int) (c components) {
	for i, n := range numbers {
		c[i].raw = uint64(n)
	}
	return c
}

// naturalFormOf returns the natural form of m, or nil. ofField has the options of the field whose
// type is m, if there is one.
func naturalFormOf(m *message, ofField options) (form naturalForm) {
	switch m.fullName {
	case ".confluent.type.Decimal":
		form = newBinaryDecimal(ofField)
	case ".google.type.Decimal":
		form = textDecimal{}
	case ".google.type.Date":
		form = dateForm{}
	case ".google.type.TimeOfDay":
		form = timeOfDayForm{}
	case googlePrefix + "Timestamp":
		form = timestampForm{}
	case googlePrefix + "Duration":
		form = durationForm{}
	default:
		return nil
	}
	// Clients register their own copies of these types, and such a copy may have any fields.
	isSame := func(a, b *field) bool {
		return a.number == b.number && a.label == b.label && a.typeText() == b.typeText()
	}
	if len(m.oneofs)+len(m.groups) > 0 || !slices.EqualFunc(m.fields, builtinSymbols().types[m.fullName].message.fields, isSame) {
		return nil
	}
	return form
}

func (d *decoder) natural(m *message, form naturalForm, parts []datum) {
	var fields components
	for _, found := range d.split(m, parts) {
		fields[found.slot.number-1] = found
	}
	if !form.print(d, fields) {
		d.object(m, parts)
	}
}

func (e *encoder) natural(m *message, form naturalForm, v *jsontree.Value) (out []byte) {
	if v.Is(jsontree.Object) {
		return e.members(m, v.Members)
	}
	fields := form.parse(e, v)
	for i, f := range m.fields {
		out = m.layout().byNumber[f.number].appendSingle(out, fields[i])
	}
	return out
}

func (e *encoder) typedTime(v *jsontree.Value, form *natural.TimeForm) time.Time {
	t, err := form.Parse(textOf(v))
	e.check(err)
	return t
}

type dateForm struct{}

func (dateForm) print(d *decoder, fields components) bool {
	year, month, day := fields.int32At(0), time.Month(fields.int32At(1)), fields.int32At(2)
	t := time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	exists := 1 <= year && year <= 9999 && t.Month() == month && t.Day() == day
	if exists {
		d.out = natural.Date.AppendJSON(d.out, t)
	}
	return exists
}

func (dateForm) parse(e *encoder, v *jsontree.Value) components {
	t := e.typedTime(v, natural.Date)
	return componentsOf(t.Year(), int(t.Month()), t.Day())
}

type timeOfDayForm struct{}

func (timeOfDayForm) print(d *decoder, fields components) bool {
	exists := fields[0].raw < 24 && fields[1].raw < 60 && fields[2].raw < 60 && fields[3].raw <= maxNanos
	if exists {
		t := time.Date(1, 1, 1, fields.int32At(0), fields.int32At(1), fields.int32At(2), fields.int32At(3), time.UTC)
		d.out = natural.TimeOfDay.AppendJSON(d.out, t)
	}
	return exists
}

func (timeOfDayForm) parse(e *encoder, v *jsontree.Value) components {
	t := e.typedTime(v, natural.TimeOfDay)
	return componentsOf(t.Hour(), t.Minute(), t.Second(), t.Nanosecond())
}

type timestampForm struct{}

func (timestampForm) print(d *decoder, fields components) bool {
	return d.timestamp(int64(fields[0].raw), int64(fields.int32At(1)))
}

func (timestampForm) parse(e *encoder, v *jsontree.Value) (c components) {
	c[0].raw, c[1].raw = e.timestamp(e.typedTime(v, natural.Instant), v)
	return c
}

type durationForm struct{}

func (durationForm) print(d *decoder, fields components) bool {
	return d.duration(int64(fields[0].raw), int64(fields.int32At(1)))
}

func (durationForm) parse(e *encoder, v *jsontree.Value) (c components) {
	if typed, err := when.ParseDuration(v.Text); err == nil && !natural.IsFinerThanNanoseconds(v.Text) {
		return components{{raw: uint64(typed / time.Second)}, {raw: uint64(typed % time.Second)}}
	}
	// Protobuf's own form reaches beyond the 292 years of a time.Duration.
	c[0].raw, c[1].raw = e.duration(v)
	return c
}
