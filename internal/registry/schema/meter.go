package schema

import (
	"fmt"
	"strings"
)

const (
	bytesPerPart = 150
	stepsPerPart = 4
	// textCopies is how often a parsed schema has its text: as it came, as it is stored, and in its strings.
	textCopies = 3
	// partsPerSlowNumber is for numbers such as 5e-324, for which strconv takes a thousand times longer than for others.
	partsPerSlowNumber = 30
)

// Meter counts what it costs to parse a text with its imports. Their length does not tell: three bytes can become hundreds in memory.
// The unit is the part: a value, a word or a node of about bytesPerPart. A Meter is for one goroutine.
type Meter struct {
	parts      int
	otherSteps int
}

// Add counts parts, and reports whether all are within MaxParts. A nil Meter has no limit.
func (m *Meter) Add(parts int) bool {
	if m == nil {
		return true
	}
	m.parts += parts
	return m.parts <= MaxParts
}

// AddIfSlow counts more parts for a number that is very long, or has an exponent of three digits.
func (m *Meter) AddIfSlow(number string) {
	mark := strings.IndexAny(number, "eEpP")
	if len(number) > 100 || mark >= 0 && len(strings.TrimLeft(number[mark+1:], "+-")) > 2 {
		m.Add(partsPerSlowNumber)
	}
}

// AddSpent counts work that had a budget of its own. Such a budget assumes the worst case, which is about four times the usual one.
func (m *Meter) AddSpent(b *Budget) { m.otherSteps += (MaxSteps - max(0, b.left)) / 4 }

// Reset is for a parser that drops its tree, and reads the form that is stored. So a text counts the same before and after it is stored.
func (m *Meter) Reset() { *m = Meter{} }

// Steps returns the work in the unit of a Budget.
func (m *Meter) Steps() int { return m.parts*stepsPerPart + m.otherSteps }

// MemoryBytes estimates what the schema keeps that was parsed from a source with a Meter.
func (s Source) MemoryBytes() int {
	textBytes := len(s.Text)
	for _, imported := range s.Imports {
		textBytes += len(imported.Name) + len(imported.Text)
	}
	return textCopies*textBytes + s.Meter.Steps()*bytesPerPart/stepsPerPart
}

// Err wraps ErrTooLarge once Add has failed.
func (m *Meter) Err() error {
	if m.Add(0) {
		return nil
	}
	return fmt.Errorf("%w: together with its references it has more than %d parts (values, names and types); split it, or refer to fewer schemas",
		ErrTooLarge, MaxParts)
}
