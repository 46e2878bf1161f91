package avro

import (
	"encoding/binary"
	"fmt"
	"strings"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/natural"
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
	number, ok := natural.DecimalOf(d.content(n), t.scale)
	if !ok {
		return false
	}
	if int64(len(number.Digits)) <= t.precision {
		d.out = number.AppendJSON(d.out)
		return true
	}
	d.open('{', depth+1)
	d.key(beyondPrecisionKey)
	d.out = number.AppendJSON(d.out)
	d.close('}')
	return true
}

func (decimalType) reads(v *jsontree.Value) bool {
	return v.Is(jsontree.Number) || isTyped(v) || marked(v, beyondPrecisionKey) != nil
}

func (t decimalType) encode(e *encoder, n *node, v *jsontree.Value) error {
	if inner := marked(v, beyondPrecisionKey); inner != nil {
		v = inner
		t.precision = natural.MaxDigits
	}
	number, err := parseDecimal(v, e.budget)
	if err != nil {
		return err
	}
	number, err = number.Rescale(t.precision, t.scale)
	if err != nil {
		return mismatchf("%v", err)
	}
	if n.size > schema.MaxDecodedBytes || !e.budget.Spend(n.size/bytesPerStep+len(number.Digits)/digitsPerStep) {
		return e.giveUp()
	}
	data := number.Unscaled(n.size)
	if n.kind == kindBytes {
		e.count(len(data))
	} else if len(data) > n.size {
		return mismatchf("%.100s does not fit into the %s, which has the size %d", v.Text, n, n.size)
	}
	e.out = append(e.out, data...)
	return nil
}

// parseDecimal reads a JSON number, or a string that spells a number.
func parseDecimal(v *jsontree.Value, budget *schema.Budget) (natural.Decimal, error) {
	budget.Spend(len(v.Text) / digitsPerStep)
	if !v.Is(jsontree.Number) && !v.Is(jsontree.String) {
		return natural.Decimal{}, mismatchf("expected a decimal, but found %s", v.Kind)
	}
	number, err := natural.ParseDecimal(v.Text)
	if err != nil {
		return number, mismatchf("%v", err)
	}
	return number, nil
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
	number, ok := natural.DecimalOf(unscaled, scale)
	if ok {
		d.out = number.AppendJSON(d.out)
	}
	return ok
}

func (bigDecimalType) reads(v *jsontree.Value) bool { return v.Is(jsontree.Number) || isTyped(v) }

func (bigDecimalType) encode(e *encoder, n *node, v *jsontree.Value) error {
	number, err := parseDecimal(v, e.budget)
	if err != nil {
		return err
	}
	unscaled := string(number.Unscaled(0))
	if n.kind == kindRecord {
		e.out = binary.AppendVarint(e.out, number.Scale)
		e.string(unscaled)
		return nil
	}
	var content encoder
	content.string(unscaled)
	e.string(string(binary.AppendVarint(content.out, number.Scale)))
	return nil
}

// checkQuotedDecimal examines a string that is about to become the bytes of a decimal, because the
// writer may mean the number that the string spells.
//
// Such a string is refused only if its bytes are no value of the type. Else a consumer may have
// printed it: "12" is how Avro's JSON writes 125.94, and "1.5" is 32230.93. Copying records must
// work for every value, so that string only causes a warning.
func (e *encoder) checkQuotedDecimal(n *node, v *jsontree.Value) error {
	_, hasScale := n.logical.(decimalType)
	isDecimal := n.kind.isBinary() && (hasScale || n.logical == bigDecimalType{})
	spellsNumber := strings.ContainsAny(v.Text, "0123456789") && strings.Trim(v.Text, "0123456789+-.,eE $") == ""
	if !isDecimal || !spellsNumber {
		return nil
	}
	const advice = "because a string holds the bytes of a decimal; write the number without quotes"
	e.budget.Spend(len(v.Text))
	stored := decoder{rest: []byte(v.Text), unprefixed: true}
	stored.logical(n, 0)
	if stored.err != nil || len(stored.rest) > 0 || stored.out[0] == '{' {
		return mismatchf("%.100q would be stored as another number, %s, or {%q: %.100q} if you mean the bytes",
			v.Text, advice, rawKey, v.Text)
	}
	if e.warning == "" {
		e.warning = fmt.Sprintf("%.100q is stored as %.100s, %s, unless a consumer printed this string", v.Text, stored.out, advice)
	}
	return nil
}
