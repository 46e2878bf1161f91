package schema

import "errors"

// The limits of a schema. docs/schema-registry.md states them.
const (
	MaxBytes        = 1_000_000 // of one text, as it arrives and as it is stored
	MaxImports      = 1000      // direct and indirect
	MaxTotalBytes   = 8 << 20   // of a text with all its imports
	MaxParts        = 300_000   // of a text with all its imports; see Meter
	MaxDepth        = 200       // of brackets and braces in a text, and of values in a record
	MaxDecodedBytes = 16 << 20  // of the JSON of one record
	MaxMessages     = 100       // sentences from one comparison
	// MaxSteps is the work for all comparisons of one request. A step takes about as long as a lookup in a map.
	MaxSteps = 10_000_000
)

var (
	// ErrTooLarge is wrapped by the errors for a size above its limit.
	ErrTooLarge = errors.New("the schema is too large")
	// ErrTooCostly says that a Budget is used up.
	ErrTooCostly = errors.New("the schemas are too costly to compare; make their unions and alternatives smaller, or choose a compatibility level that checks less")
)

// Budget counts work instead of time, so that all brokers give the same verdict. It is for one goroutine.
type Budget struct {
	left int
}

// NewBudget returns a budget of MaxSteps.
func NewBudget() *Budget { return &Budget{left: MaxSteps} }

// Spend takes steps from the budget, and reports whether it had them.
func (b *Budget) Spend(steps int) bool {
	b.left -= steps
	return b.left >= 0
}

// Err returns ErrTooCostly once Spend has failed.
func (b *Budget) Err() error {
	if b.left < 0 {
		return ErrTooCostly
	}
	return nil
}
