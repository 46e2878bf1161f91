package java

import (
	"math"
	"strconv"

	"gregor/internal/base/javafloat"
)

// Fixed formats v with the given number of decimals. It spells NaN and the infinities as Java does.
func Fixed(v float64, decimals int) string {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return javafloat.Format(v, 64)
	}
	return strconv.FormatFloat(v, 'f', decimals, 64)
}
