package protobuf

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"

	"gregor/internal/registry/jsontree"
)

// maxDecimalDigits limits the digits and the scale of a decimal that is written as a number. It
// bounds the cost of math/big, and keeps a printed number within what jsontree reads.
const maxDecimalDigits = 900

func isJSONNumber(text string) bool {
	if !isNumber(text) {
		return false
	}
	v, err := jsontree.Parse(text, jsontree.Syntax{})
	return err == nil && v.Text == text
}

// expectDecimal reports whether v is a number, with or without quotes, and fails otherwise.
func (e *encoder) expectDecimal(v *jsontree.Value) bool {
	if !isJSONNumber(v.Text) {
		e.failExpecting("a decimal such as 12.34", v)
	}
	return e.err == nil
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
	e.expectDecimal(v)
	return components{{bytes: []byte(v.Text)}}
}

// binaryDecimal is confluent.type.Decimal: an unscaled number in big-endian two's complement, a
// precision and a scale. Kafka Connect also declares the last two in the options of the field, and
// fails on a value with another scale.
type binaryDecimal struct {
	precision int // 0 if the field declares none
	scale     int
	hasScale  bool
}

func newBinaryDecimal(ofField options) (b binaryDecimal) {
	for _, param := range ofField.get(fieldMeta).get("params").elements() {
		n, err := strconv.ParseInt(param.get("value").text, 10, 16)
		switch key := param.get("key").text; {
		case err != nil:
		case key == "precision":
			b.precision = int(n)
		case key == "scale":
			b.scale = int(n)
			b.hasScale = true
		}
	}
	return b
}

// fit returns the number digits * 10^-scale with the scale of the field. It never rounds.
func (b binaryDecimal) fit(digits string, scale int) (string, int, error) {
	length := len(digits)
	if b.hasScale && digits != "0" {
		length += b.scale - scale
	}
	if b.hasScale {
		scale = b.scale
	}
	significant := strings.TrimRight(digits, "0")
	switch {
	case length < len(significant):
		return "", 0, fmt.Errorf("has more decimal places than the scale of %d allows; round the number", scale)
	case b.precision > 0 && length > b.precision:
		return "", 0, fmt.Errorf("is too large for a decimal with the precision %d and the scale %d", b.precision, scale)
	case length > maxDecimalDigits || scale > maxDecimalDigits || scale < -maxDecimalDigits:
		return "", 0, fmt.Errorf("needs more than %d digits", maxDecimalDigits)
	}
	return significant + strings.Repeat("0", length-len(significant)), scale, nil
}

func (b binaryDecimal) print(d *decoder, fields components) bool {
	data, precision := fields[0].bytes, fields.int32At(1)
	if len(data) == 0 || len(data) > maxDecimalDigits {
		return false
	}
	unscaled := big.NewInt(int64(int8(data[0])))
	unscaled.Lsh(unscaled, uint(8*len(data[1:])))
	unscaled.Add(unscaled, new(big.Int).SetBytes(data[1:]))
	stored, isNegative := strings.CutPrefix(unscaled.String(), "-")
	digits, scale, err := b.fit(stored, fields.int32At(2))
	// Confluent's readers round a value to its precision, so the digits alone would mislead.
	if err != nil || precision != 0 && precision < len(strings.TrimRight(stored, "0")) {
		return false
	}
	if isNegative {
		d.write("-")
	}
	d.write(withPoint(digits, scale))
	return true
}

// withPoint returns a JSON number that has the given digits and scale.
func withPoint(digits string, scale int) string {
	switch {
	case scale == 0:
		return digits
	case scale < 0:
		return digits + "E" + strconv.Itoa(-scale)
	}
	digits = strings.Repeat("0", max(0, scale+1-len(digits))) + digits
	return digits[:len(digits)-scale] + "." + digits[len(digits)-scale:]
}

func (b binaryDecimal) parse(e *encoder, v *jsontree.Value) components {
	if !e.expectDecimal(v) {
		return components{}
	}
	isNegative, digits, scale := jsontree.SplitNumber(v.Text)
	digits, scale, err := b.fit(digits, scale)
	if err != nil {
		e.failf("%.100s %w", v.Text, err)
		return components{}
	}
	fields := componentsOf(0, max(b.precision, len(digits)), scale)
	fields[0].bytes = twosComplement(digits, isNegative)
	return fields
}

// twosComplement uses as few bytes as possible, as Java does. The bits of -n are those of n-1,
// inverted.
func twosComplement(digits string, isNegative bool) []byte {
	n, _ := new(big.Int).SetString(digits, 10)
	var inversion byte
	if isNegative {
		n.Sub(n, big.NewInt(1))
		inversion = 0xFF
	}
	data := n.FillBytes(make([]byte, n.BitLen()/8+1))
	for i := range data {
		data[i] ^= inversion
	}
	return data
}
