package jsontree

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/base/javafloat"
)

func (v *Value) appendNumber(out []byte, style Style) []byte {
	finite := isDigit(v.Text[len(v.Text)-1])
	switch {
	case v.Text == "-0":
		return append(out, '0')
	case v.IsInteger():
		return append(out, v.Text...)
	case style.BigDecimal && finite:
		return appendBigDecimal(out, v.Text)
	}
	return javafloat.AppendJSON(out, v.Float(), 64)
}

// appendBigDecimal formats a number as Java's BigDecimal.toString does.
func appendBigDecimal(out []byte, text string) []byte {
	negative, digits, scale := SplitNumber(text)
	if negative {
		out = append(out, '-')
	}
	point := len(digits) - scale
	switch {
	case scale == 0:
		return append(out, digits...)
	case scale > 0 && point > 0:
		return fmt.Appendf(out, "%s.%s", digits[:point], digits[point:])
	case scale > 0 && point > -6:
		return fmt.Appendf(out, "0.%s%s", strings.Repeat("0", -point), digits)
	case len(digits) == 1:
		return fmt.Appendf(out, "%sE%+d", digits, point-1)
	}
	return fmt.Appendf(out, "%s.%sE%+d", digits[:1], digits[1:], point-1)
}

// SplitNumber returns the parts of a finite number, whose magnitude is digits * 10^-scale. The
// digits keep their trailing zeros, but have no leading ones. Zero is "0", and is never negative.
// The number's exponent must have at most nine digits, which Parse ensures.
func SplitNumber(text string) (negative bool, digits string, scale int) {
	mantissa, power, _ := strings.Cut(strings.ToUpper(text), "E")
	exponent, _ := strconv.Atoi(cmp.Or(power, "0"))
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits = strings.TrimLeft(whole+fraction, "+-0")
	return digits != "" && text[0] == '-', cmp.Or(digits, "0"), len(fraction) - exponent
}
