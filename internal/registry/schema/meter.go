package schema

import (
	"fmt"
	"strings"
)

const (
	bytesPerPart = 150
	stepsPerPart = 4
	// textCopies is the number of copies of its text that a parsed schema retains: the source, the
	// stored form, and the strings in its tree.
	textCopies = 3
	// partsPerSlowNumber is what a [Meter] charges extra for a number such as 5e-324, which strconv
	// parses a thousand times more slowly than usual.
	partsPerSlowNumber = 30
)

// Meter measures the cost of parsing a schema and its imports. Text length is a poor measure,
// because three bytes of text can become hundreds in memory. So a Meter counts the parsed values,
// tokens and nodes, which it calls parts. Each part uses about bytesPerPart of memory. A Meter is
// not safe for concurrent use.
type Meter struct {
	parts      int
	otherSteps int
}

// Add counts parsed values, tokens or nodes, and reports whether the total is still within
// MaxParts. A nil Meter has no limit.
func (m *Meter) Add(parts int) bool {
	if m == nil {
		return true
	}
	m.parts += parts
	return m.parts <= MaxParts
}

// AddIfSlow adds an extra cost to the meter for a number that is slow to parse. A number is slow if
// it is very long, or if its exponent has three or more digits.
func (m *Meter) AddIfSlow(number string) {
	mark := strings.IndexAny(number, "eEpP")
	if len(number) > 100 || mark >= 0 && len(strings.TrimLeft(number[mark+1:], "+-")) > 2 {
		m.Add(partsPerSlowNumber)
	}
}

// AddSpent adds a quarter of the steps spent from b to the meter. A Budget charges for the worst
// case, which is about four times the usual cost.
func (m *Meter) AddSpent(b *Budget) { m.otherSteps += (MaxSteps - b.Left()) / 4 }

// Reset sets the measured parsing cost to zero. Some parsers parse a schema twice: first the
// submitted text, and then the text that will be stored. They call Reset in between, so that a
// schema costs the same when it is registered and when it is loaded later.
func (m *Meter) Reset() { *m = Meter{} }

// Steps returns the measured cost of parsing. The unit is the same as in a request's [Budget].
func (m *Meter) Steps() int { return m.parts*stepsPerPart + m.otherSteps }

// MemoryBytes estimates the memory that the schema parsed from s retains. s.Meter must have been
// set for the parse.
func (s Source) MemoryBytes() int {
	textBytes := len(s.Text)
	for _, imported := range s.Imports {
		textBytes += len(imported.Name) + len(imported.Text)
	}
	return textCopies*textBytes + s.Meter.Steps()*bytesPerPart/stepsPerPart
}

// Err returns an error that wraps ErrTooLarge if MaxParts has been exceeded.
func (m *Meter) Err() error {
	if m.Add(0) {
		return nil
	}
	return fmt.Errorf(
		"%w: together with its references it has more than %d parts (values, names and types); split it, or refer to fewer schemas",
		ErrTooLarge, MaxParts)
}
