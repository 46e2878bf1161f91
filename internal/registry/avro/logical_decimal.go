package avro

import (
	"bytes"
	"encoding/binary"
	"regexp"
	"strings"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

// beyondPrecisionKey marks a stored decimal that has more digits than its type allows, as in
// {"beyondPrecision":123.45}. Such a number is written only with the mark. So a record can be
// copied, and a typing error is still refused.
const beyondPrecisionKey = "beyondPrecision"

// decimalType is a decimal whose scale is in the schema. Its data is the unscaled number.
type decimalType struct {
	precision, scale int64
}

func (t decimalType) shapes() []shape {
	if t.scale == 0 {
		return []shape{wholeShape}
	}
	return []shape{fractionShape}
}

func (t decimalType) decode(d *decoder, n *node, depth int) bool {
	number, ok := decimalOf(d.content(n), t.scale)
	if !ok {
		return false
	}
	if int64(len(number.digits)) <= t.precision {
		d.out = number.appendJSON(d.out)
		return true
	}
	d.open('{', depth+1)
	d.key(beyondPrecisionKey)
	d.out = number.appendJSON(d.out)
	d.close('}')
	return true
}

func (decimalType) reads(v *jsontree.Value) bool {
	return v.Is(jsontree.Number) || isTyped(v) || marked(v, beyondPrecisionKey) != nil
}

func (t decimalType) encode(e *encoder, n *node, v *jsontree.Value) error {
	if inner := marked(v, beyondPrecisionKey); inner != nil {
		v = inner
		t.precision = maxDecimalDigits
	}
	number, err := parseDecimal(v, e.budget)
	if err != nil {
		return err
	}
	number, err = t.rescale(number, v.Text)
	if err != nil {
		return err
	}
	data := number.unscaled(e.budget)
	switch {
	case n.kind == kindBytes:
		e.count(len(data))
	case len(data) > n.size:
		return mismatchf("%.100s does not fit into the %s, which has the size %d", v.Text, n, n.size)
	case n.size > schema.MaxDecodedBytes || !e.budget.Spend(n.size/bytesPerStep):
		return e.giveUp()
	default:
		e.out = append(e.out, bytes.Repeat([]byte{signByte(data[0])}, n.size-len(data))...)
	}
	e.out = append(e.out, data...)
	return nil
}

// rescale returns the same number with the scale of the type. It never rounds. It counts the digits
// before it writes any, so 1e999999999 is refused at once.
func (t decimalType) rescale(number decimal, written string) (decimal, error) {
	significant := strings.TrimRight(number.digits, "0")
	if significant == "" {
		return decimal{digits: "0", scale: t.scale}, nil
	}
	length := int64(len(number.digits)) + t.scale - number.scale
	switch {
	case length < int64(len(significant)):
		return decimal{}, mismatchf("%.100s has more decimal places than the scale of %d allows; round the number", written, t.scale)
	case length > t.precision:
		return decimal{}, mismatchf("%.100s is too large for a decimal with the precision %d and the scale %d",
			written, t.precision, t.scale)
	case length > maxDecimalDigits:
		return decimal{}, tooManyDigits(written)
	}
	return decimal{number.negative, significant + strings.Repeat("0", int(length)-len(significant)), t.scale}, nil
}

// bigDecimalType is a decimal whose scale is in the data. Avro's big-decimal is bytes that contain
// the unscaled number and then the scale. Debezium's VariableScaleDecimal is a record of the scale
// and then the unscaled number.
type bigDecimalType struct{}

func (bigDecimalType) shapes() []shape { return []shape{wholeShape, fractionShape} }

func (bigDecimalType) decode(d *decoder, n *node, _ int) bool {
	var unscaled []byte
	var scale int64
	if n.kind == kindRecord {
		scale = d.long()
		unscaled = d.take(d.long())
	} else {
		content := decoder{rest: d.content(n)}
		unscaled = content.take(content.long())
		scale = content.long()
		if content.err != nil || len(content.rest) > 0 {
			return false
		}
	}
	number, ok := decimalOf(unscaled, scale)
	if ok {
		d.out = number.appendJSON(d.out)
	}
	return ok
}

func (bigDecimalType) reads(v *jsontree.Value) bool { return v.Is(jsontree.Number) || isTyped(v) }

func (bigDecimalType) encode(e *encoder, n *node, v *jsontree.Value) error {
	number, err := parseDecimal(v, e.budget)
	if err != nil {
		return err
	}
	unscaled := string(number.unscaled(e.budget))
	if n.kind == kindRecord {
		e.out = binary.AppendVarint(e.out, number.scale)
		e.string(unscaled)
		return nil
	}
	var content encoder
	content.string(unscaled)
	e.string(string(binary.AppendVarint(content.out, number.scale)))
	return nil
}

var numberWithPoint = regexp.MustCompile(`^[+-]?\d+\.\d+([eE][+-]?\d+)?$`)

// checkNotQuotedDecimal refuses a string that is about to become the bytes of a decimal, although
// the writer seems to mean the number that the string spells.
//
// Not every string of digits can be refused: "12" is how Avro's JSON writes 125.94, and one price
// in a thousand looks like that. So digits are refused if they have a decimal point between them,
// or if their bytes are no value of the type.
func checkNotQuotedDecimal(n *node, v *jsontree.Value) error {
	t, hasScale := n.logical.(decimalType)
	isDecimal := hasScale || n.logical == bigDecimalType{}
	spellsNumber := strings.ContainsAny(v.Text, "0123456789") && strings.Trim(v.Text, "0123456789+-.,eE $") == ""
	if !isDecimal || !spellsNumber {
		return nil
	}
	if hasScale {
		asBytes, ok := decimalOf([]byte(v.Text), t.scale)
		if ok && int64(len(asBytes.digits)) <= t.precision && !numberWithPoint.MatchString(v.Text) {
			return nil
		}
	}
	return mismatchf("%.100q would be stored as another number, because a string holds the bytes of a decimal; "+
		"write the number without quotes, or {%q: %.100q} if you mean the bytes", v.Text, rawKey, v.Text)
}
