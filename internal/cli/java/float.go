package java

import (
	"math"
	"strconv"

	"gregor/internal/base/javafloat"
)

// Fixed prints a number with so many decimals, and what is no number in Java's words.
func Fixed(v float64, decimals int) string {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return javafloat.Format(v, 64)
	}
	return strconv.FormatFloat(v, 'f', decimals, 64)
}
