package protobuf

import (
	"cmp"
	"strconv"
	"strings"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/natural"
)

func isJSONNumber(text string) bool {
	if !isNumber(text) {
		return false
	}
	v, err := jsontree.Parse(text, jsontree.Syntax{})
	return err == nil && v.Text == text
}

// textDecimal is google.type.Decimal, which holds its digits in a string.
type textDecimal struct{}

func (textDecimal) print(d *decoder, fields components) bool {
	text := string(fields[0].bytes)
	ok := isJSONNumber(text)
	if ok {
		d.write(text)
	}
	return ok
}

func (textDecimal) parse(e *encoder, v *jsontree.Value) components {
	if isJSONNumber(v.Text) {
		return components{{bytes: []byte(v.Text)}}
	}
	number, err := natural.ParseDecimal(textOf(v))
	e.check(err)
	return components{{bytes: number.AppendJSON(nil)}}
}

// binaryDecimal is confluent.type.Decimal: an unscaled number in big-endian two's complement, a
// precision and a scale. Kafka Connect also declares the last two in the options of the field, and
// fails on a value with another scale.
type binaryDecimal struct {
	precision int64 // 0 if the field declares none
	scale     int64
	hasScale  bool
}

func newBinaryDecimal(ofField options) (b binaryDecimal) {
	for _, param := range ofField.get(fieldMeta).get("params").elements() {
		n, err := strconv.ParseInt(param.get("value").text, 10, 16)
		switch key := param.get("key").text; {
		case err != nil:
		case key == "precision":
			b.precision = max(0, n)
		case key == "scale":
			b.scale = n
			b.hasScale = true
		}
	}
	return b
}

// fit returns the same number with the scale of the field.
func (b binaryDecimal) fit(number natural.Decimal) (natural.Decimal, error) {
	scale := number.Scale
	if b.hasScale {
		scale = b.scale
	}
	return number.Rescale(cmp.Or(b.precision, natural.MaxDigits), scale)
}

func (b binaryDecimal) print(d *decoder, fields components) bool {
	stored, ok := natural.DecimalOf(fields[0].bytes, int64(fields.int32At(2)))
	// Confluent's readers round a value to its precision, so the digits alone would mislead.
	if precision := fields.int32At(1); !ok || precision != 0 && precision < len(strings.TrimRight(stored.Digits, "0")) {
		return false
	}
	number, err := b.fit(stored)
	if err == nil {
		d.out = number.AppendJSON(d.out)
	}
	return err == nil
}

func (b binaryDecimal) parse(e *encoder, v *jsontree.Value) components {
	number, err := natural.ParseDecimal(textOf(v))
	if err == nil {
		number, err = b.fit(number)
	}
	if !e.check(err) {
		return components{}
	}
	fields := componentsOf(0, max(int(b.precision), len(number.Digits)), int(number.Scale))
	fields[0].bytes = number.Unscaled(0)
	return fields
}
