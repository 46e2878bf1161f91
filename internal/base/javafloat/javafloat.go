// Package javafloat formats numbers as Float.toString and Double.toString do since Java 19. Kafka's
// responses and the output of its tools contain numbers in that form.
package javafloat

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Format formats a 32-bit or 64-bit float as Java does, for example as 1.0, 1.5E10, NaN or
// -Infinity. It uses an exponent if the magnitude is below 10^-3, or at least 10^7.
func Format(f float64, bits int) string {
	return strings.Trim(string(AppendJSON(nil, f, bits)), `"`)
}

// AppendJSON appends the text that Format returns. JSON has no NaN or infinity, so AppendJSON puts
// these in quotes, as Jackson does.
func AppendJSON(out []byte, f float64, bits int) []byte {
	switch size := math.Abs(f); {
	case math.IsNaN(f):
		return append(out, `"NaN"`...)
	case math.IsInf(f, 1):
		return append(out, `"Infinity"`...)
	case math.IsInf(f, -1):
		return append(out, `"-Infinity"`...)
	case size < 1e7 && f == math.Trunc(f):
		return strconv.AppendFloat(out, f, 'f', 1, bits)
	case size < 1e7 && size >= 1e-3:
		return strconv.AppendFloat(out, f, 'f', -1, bits)
	}
	text := strconv.FormatFloat(f, 'E', -1, bits)
	if !strings.Contains(text, ".") {
		// Java prints at least two digits, and picks the closest two. Appending ".0" would be wrong
		// for tiny numbers: the smallest double is 4.9E-324, not 5.0E-324.
		text = strconv.FormatFloat(f, 'E', 1, bits)
	}
	mantissa, padded, _ := strings.Cut(text, "E")
	exponent, _ := strconv.Atoi(padded)
	return fmt.Appendf(out, "%sE%d", mantissa, exponent)
}
