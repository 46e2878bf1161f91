package jsontree

import (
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
	mantissa, exponent := cutExponent(text)
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimLeft(whole+fraction, "-0")
	if digits == "" {
		digits = "0"
	} else if text[0] == '-' {
		out = append(out, '-')
	}
	scale := len(fraction) - exponent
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

func cutExponent(number string) (mantissa string, exponent int) {
	mantissa, digits, _ := strings.Cut(strings.ToUpper(number), "E")
	exponent, _ = strconv.Atoi(digits)
	return mantissa, exponent
}
