package plot

import (
	"fmt"
	"math"
)

// axis maps values to image coordinates on a logarithmic scale.
type axis struct {
	least, most float64 // the range of values, both above zero
	from, to    float64 // the coordinates of least and most
}

// newAxis returns an axis that covers all values. Its bounds are 1, 2 or 5 times a power of ten.
func newAxis(values []float64, from, to float64) axis {
	a := axis{least: math.Inf(1), most: 0, from: from, to: to}
	for _, v := range values {
		a.least, a.most = min(a.least, v), max(a.most, v)
	}
	a.least, a.most = round(a.least, false), round(a.most, true)
	if a.least == a.most {
		a.most = round(a.least*1.01, true)
	}
	return a
}

// steps are the possible tick marks within one power of ten.
var steps = []float64{1, 2, 5, 10}

// round rounds v up or down to 1, 2 or 5 times a power of ten.
func round(v float64, up bool) float64 {
	const near = 1e-9 // a tolerance, so that a value exactly on a step is not moved
	power := math.Pow(10, math.Floor(math.Log10(v)+near))
	for i, s := range steps {
		if up && v <= power*s*(1+near) {
			return power * s
		}
		if !up && v < power*s*(1-near) {
			return power * steps[i-1]
		}
	}
	return power * 10
}

// at returns the coordinate of a value.
func (a axis) at(v float64) float64 {
	return a.from + (a.to-a.from)*(math.Log(v)-math.Log(a.least))/(math.Log(a.most)-math.Log(a.least))
}

// marks returns the values of the tick marks: the powers of ten and, if the axis has a small range,
// also 2 and 5 times each power.
func (a axis) marks() (all []float64) {
	between := a.most/a.least <= 2000
	for v := a.least; v <= a.most*1.001; v = round(v*1.01, true) {
		if between || math.Abs(math.Log10(v)-math.Round(math.Log10(v))) < 1e-9 {
			all = append(all, v)
		}
	}
	return all
}

// number formats a value with three significant digits.
func number(v float64) string {
	switch {
	case v >= 100:
		return fmt.Sprintf("%.0f", v)
	case v >= 10:
		return fmt.Sprintf("%.3g", v)
	}
	return fmt.Sprintf("%.2g", v)
}
