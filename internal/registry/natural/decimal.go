package natural

import (
	"bytes"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"gregor/internal/registry/jsontree"
)

// MaxDigits limits the digits of a decimal. It bounds the cost of converting between binary and
// decimal digits, and keeps a printed number within what jsontree reads.
const MaxDigits = 900

const (
	maxBytes        = 374 // enough for MaxDigits and a sign
	maxScale        = 999_999_999
	maxLeadingZeros = 80 // a number with more zeros after its point is printed with an exponent
)

// Decimal is the exact number Digits * 10^-Scale. The power is never computed.
type Decimal struct {
	Negative bool
	Digits   string // has no leading zero, unless the number is zero
	Scale    int64
}

// DecimalOf reads an unscaled number in big-endian two's complement. It returns false if there is
// no number, or if the number exceeds the limits.
func DecimalOf(unscaled []byte, scale int64) (Decimal, bool) {
	unscaled = shortest(unscaled)
	if len(unscaled) == 0 || len(unscaled) > maxBytes || scale > maxScale || scale < -maxScale {
		return Decimal{}, false
	}
	digits, negative := strings.CutPrefix(formatTwosComplement(unscaled), "-")
	return Decimal{negative, digits, scale}, len(digits) <= MaxDigits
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

// Unscaled returns the digits with their sign in big-endian two's complement. Like Java, it uses as
// few bytes as possible, so that a record key has the same bytes as from a Java producer. If
// those are fewer than minBytes, the sign fills the rest.
func (d Decimal) Unscaled(minBytes int) []byte {
	number, _ := new(big.Int).SetString(d.Digits, 10)
	size := number.BitLen()/8 + 1
	if d.Negative {
		number.Sub(modulus(size), number)
	}
	data := shortest(number.FillBytes(make([]byte, size)))
	return append(bytes.Repeat([]byte{signByte(data[0])}, max(0, minBytes-len(data))), data...)
}

// modulus returns the number of values that fit into the given number of bytes.
func modulus(size int) *big.Int { return new(big.Int).Lsh(big.NewInt(1), uint(8*size)) }

// signByte returns the byte that can be put before first without changing the number.
func signByte(first byte) byte { return byte(int8(first) >> 7) }

// shortest removes the leading bytes that only repeat the sign.
func shortest(data []byte) []byte {
	for len(data) > 1 && data[0] == signByte(data[1]) {
		data = data[1:]
	}
	return data
}

// AppendJSON appends a JSON number from which ParseDecimal reads the same digits and scale.
func (d Decimal) AppendJSON(out []byte) []byte {
	if d.Negative {
		out = append(out, '-')
	}
	switch point := int64(len(d.Digits)) - d.Scale; {
	case d.Scale == 0:
		return append(out, d.Digits...)
	case d.Scale < 0 || point < -maxLeadingZeros:
		out = append(out, d.Digits...)
		out = append(out, 'E')
		return strconv.AppendInt(out, -d.Scale, 10)
	case point > 0:
		out = append(out, d.Digits[:point]...)
		out = append(out, '.')
		return append(out, d.Digits[point:]...)
	default:
		out = append(out, "0."...)
		out = append(out, strings.Repeat("0", int(-point))...)
		return append(out, d.Digits...)
	}
}

func (d Decimal) String() string { return string(d.AppendJSON(nil)) }

var decimalSyntax = regexp.MustCompile(`^[+-]?(\d+(\.\d+)?|\.\d+)([eE][+-]?\d{1,9})?$`)

// ParseDecimal reads a number as JSON writes it. It also accepts a plus sign, leading zeros, and a
// point with no digit before it.
func ParseDecimal(text string) (Decimal, error) {
	switch {
	case len(text) > 2*MaxDigits:
		return Decimal{}, tooManyDigits(text)
	case !decimalSyntax.MatchString(text):
		return Decimal{}, fmt.Errorf("%.100q is not a decimal such as 12.34", text)
	}
	negative, digits, scale := jsontree.SplitNumber(text)
	if len(digits) > MaxDigits || scale > maxScale {
		return Decimal{}, tooManyDigits(text)
	}
	return Decimal{negative, digits, int64(scale)}, nil
}

// Rescale returns the same number with another scale, and with at most precision digits. It counts
// the digits before it writes any, so 1e999999999 is refused at once.
func (d Decimal) Rescale(precision, scale int64) (Decimal, error) {
	significant := strings.TrimRight(d.Digits, "0")
	if significant == "" {
		return Decimal{Digits: "0", Scale: scale}, nil
	}
	length := int64(len(d.Digits)) + scale - d.Scale
	switch {
	case length < int64(len(significant)):
		return Decimal{}, fmt.Errorf("%.100s has more decimal places than the scale of %d allows; round the number", d, scale)
	case length > precision:
		return Decimal{}, fmt.Errorf("%.100s is too large for a decimal with the precision %d and the scale %d", d, precision, scale)
	case length > MaxDigits:
		return Decimal{}, tooManyDigits(d.String())
	}
	return Decimal{d.Negative, significant + strings.Repeat("0", int(length)-len(significant)), scale}, nil
}

func tooManyDigits(written string) error {
	return fmt.Errorf("the decimal that begins with %.40q needs more than %d digits", written, MaxDigits)
}
