package jsonschema

import (
	"cmp"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

// decimal is sign * digits * 10^exponent. The power is never computed, so 1e999999999 costs as
// little as 1.
type decimal struct {
	text     string
	sign     int
	digits   string // the significant digits, without leading or trailing zeros
	exponent int
}

func parseDecimal(text string) decimal {
	negative, padded, scale := jsontree.SplitNumber(text)
	if padded == "0" {
		return decimal{text: text}
	}
	d := decimal{text: text, sign: 1, digits: strings.TrimRight(padded, "0")}
	if negative {
		d.sign = -1
	}
	d.exponent = len(padded) - len(d.digits) - scale
	return d
}

func (d *decimal) String() string { return d.text }

func (d *decimal) isInteger() bool { return d.exponent >= 0 }

func (d *decimal) compare(other *decimal) int {
	if d.sign != other.sign {
		return cmp.Compare(d.sign, other.sign)
	}
	magnitude := cmp.Compare(len(d.digits)+d.exponent, len(other.digits)+other.exponent)
	return d.sign * cmp.Or(magnitude, strings.Compare(d.digits, other.digits))
}

func (d *decimal) isMultipleOf(unit *decimal, budget *schema.Budget) bool {
	if d.sign == 0 {
		return true
	}
	if d.exponent < unit.exponent || !budget.Spend(10+len(d.digits)+len(unit.digits)) {
		return false
	}
	// Scale d's digits to the exponent of unit by appending zeros, and then divide as integers. The
	// exponents may be far apart, so limit the zeros to 4n, where n is the number of digits in
	// unit. More zeros cannot change the result: each adds only the prime factors 2 and 5, and a
	// number of n digits has fewer than 4n of either.
	zeros := min(d.exponent-unit.exponent, 4*len(unit.digits))
	dividend, _ := new(big.Int).SetString(d.digits+strings.Repeat("0", zeros), 10)
	divisor, _ := new(big.Int).SetString(unit.digits, 10)
	return dividend != nil && divisor != nil && dividend.Rem(dividend, divisor).Sign() == 0
}

// canonical returns a text that is equal for values that JSON Schema considers equal, such as 1 and
// 1.0.
func canonical(v *jsontree.Value) string { return string(appendCanonical(nil, v)) }

// chargedCanonical is like canonical, but charges the work to budget. Use it where a value may be
// converted many times.
func chargedCanonical(v *jsontree.Value, budget *schema.Budget) string {
	text := canonical(v)
	budget.Spend(1 + len(text)/2)
	return text
}

func appendCanonical(out []byte, v *jsontree.Value) []byte {
	switch v.Kind {
	case jsontree.Number:
		d := parseDecimal(v.Text)
		out = append(out, "-0+"[d.sign+1])
		out = append(out, d.digits...)
		return strconv.AppendInt(append(out, 'e'), int64(d.exponent), 10)
	case jsontree.Array:
		out = append(out, '[')
		for _, item := range v.Items {
			out = append(appendCanonical(out, item), ',')
		}
		return append(out, ']')
	case jsontree.Object:
		out = append(out, '{')
		members := slices.Clone(v.Members)
		slices.SortFunc(members, func(a, b jsontree.Member) int { return strings.Compare(a.Key, b.Key) })
		for _, m := range members {
			out = appendCanonical(jsontree.AppendString(out, m.Key), m.Value)
		}
		return append(out, '}')
	}
	return v.Append(out, jsontree.Style{})
}
