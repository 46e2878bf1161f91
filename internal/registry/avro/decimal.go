package avro

import (
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

// The limits of a decimal in natural JSON. They bound the cost of converting between binary and
// decimal digits, and keep a printed number within what jsontree reads.
const (
	maxDecimalDigits = 900
	maxDecimalBytes  = 374 // enough for maxDecimalDigits and a sign
	maxDecimalScale  = 999_999_999
	maxLeadingZeros  = 80 // a number with more zeros after its point is printed with an exponent
)

// decimal is the exact number digits * 10^-scale. The power is never computed.
type decimal struct {
	negative bool
	digits   string // has no leading zero, unless the number is zero
	scale    int64
}

// decimalOf reads an unscaled number in big-endian two's complement. It returns false if there is
// no number, or if the number exceeds the limits.
func decimalOf(unscaled []byte, scale int64) (decimal, bool) {
	unscaled = shortest(unscaled)
	if len(unscaled) == 0 || len(unscaled) > maxDecimalBytes || scale > maxDecimalScale || scale < -maxDecimalScale {
		return decimal{}, false
	}
	digits, negative := strings.CutPrefix(formatTwosComplement(unscaled), "-")
	return decimal{negative, digits, scale}, len(digits) <= maxDecimalDigits
}

func formatTwosComplement(data []byte) string {
	if len(data) <= 8 {
		small := int64(int8(data[0]))
		for _, b := range data[1:] {
			small = small<<8 | int64(b)
		}
		return strconv.FormatInt(small, 10)
	}
	large := new(big.Int).SetBytes(data)
	if signByte(data[0]) != 0 {
		large.Sub(large, modulus(len(data)))
	}
	return large.String()
}

// unscaled returns the digits with their sign in big-endian two's complement. Like Java, it uses as
// few bytes as possible, so that a record key has the same bytes as from a Java producer.
func (d decimal) unscaled(budget *schema.Budget) []byte {
	budget.Spend(len(d.digits) / 4)
	number, _ := new(big.Int).SetString(d.digits, 10)
	size := number.BitLen()/8 + 1
	if d.negative {
		number.Sub(modulus(size), number)
	}
	return shortest(number.FillBytes(make([]byte, size)))
}

// modulus returns the number of values that fit into the given number of bytes.
func modulus(bytes int) *big.Int { return new(big.Int).Lsh(big.NewInt(1), uint(8*bytes)) }

// signByte returns the byte that can be put before first without changing the number.
func signByte(first byte) byte { return byte(int8(first) >> 7) }

// shortest removes the leading bytes that only repeat the sign.
func shortest(data []byte) []byte {
	for len(data) > 1 && data[0] == signByte(data[1]) {
		data = data[1:]
	}
	return data
}

// appendJSON appends a JSON number from which parseDecimal reads the same digits and scale.
func (d decimal) appendJSON(out []byte) []byte {
	if d.negative {
		out = append(out, '-')
	}
	switch point := int64(len(d.digits)) - d.scale; {
	case d.scale == 0:
		return append(out, d.digits...)
	case d.scale < 0 || point < -maxLeadingZeros:
		out = append(out, d.digits...)
		out = append(out, 'E')
		return strconv.AppendInt(out, -d.scale, 10)
	case point > 0:
		out = append(out, d.digits[:point]...)
		out = append(out, '.')
		return append(out, d.digits[point:]...)
	default:
		out = append(out, "0."...)
		out = append(out, strings.Repeat("0", int(-point))...)
		return append(out, d.digits...)
	}
}

var decimalSyntax = regexp.MustCompile(`^[+-]?(\d+(\.\d+)?|\.\d+)([eE][+-]?\d{1,9})?$`)

// parseDecimal reads a JSON number, or a string that spells a number.
func parseDecimal(v *jsontree.Value, budget *schema.Budget) (decimal, error) {
	budget.Spend(len(v.Text) / bytesPerStep)
	switch {
	case !v.Is(jsontree.Number) && !v.Is(jsontree.String):
		return decimal{}, mismatchf("expected a decimal, but found %s", v.Kind)
	case len(v.Text) > 2*maxDecimalDigits:
		return decimal{}, tooManyDigits(v.Text)
	case !decimalSyntax.MatchString(v.Text):
		return decimal{}, mismatchf("%.100q is not a decimal; write a number such as 12.34", v.Text)
	}
	negative, digits, scale := jsontree.SplitNumber(v.Text)
	if len(digits) > maxDecimalDigits {
		return decimal{}, tooManyDigits(v.Text)
	}
	return decimal{negative, digits, int64(scale)}, nil
}

func tooManyDigits(written string) error {
	return mismatchf("the decimal that begins with %.40q needs more than %d digits", written, maxDecimalDigits)
}
