package schema

import "errors"

// The limits of a schema. docs/reference/schema-registry.md states them.
const (
	// MaxBytes limits the length of one schema text, in the form that is stored.
	MaxBytes = 1_000_000
	// MaxImports limits the number of schemas that a schema refers to, directly or indirectly.
	MaxImports = 1000
	// MaxTotalBytes limits the combined length of a schema text and all its imports.
	MaxTotalBytes = 8 << 20
	// MaxParts limits the number of parsed values, tokens and nodes in a schema and all its
	// imports.
	MaxParts = 300_000
	// MaxDepth limits the nesting of brackets and braces in a schema text, and of values in a
	// record.
	MaxDepth = 200
	// MaxDecodedBytes limits the JSON that one record decodes to.
	MaxDecodedBytes = 16 << 20
	// MaxMessages limits the number of incompatibilities that one comparison reports.
	MaxMessages = 100
	// MaxSteps limits the work of all comparisons in one request. A step takes about as long as a
	// map lookup.
	MaxSteps = 10_000_000
)

var (
	// ErrTooLarge is wrapped by the errors for a schema that exceeds a size limit.
	ErrTooLarge = errors.New("the schema is too large")
	// ErrTooCostly means that a request has exhausted its Budget.
	ErrTooCostly = errors.New(
		"the schemas are too costly to compare; make their unions and alternatives smaller, or choose a compatibility level that checks less")
)

// Budget limits the work of a request. It counts steps instead of time, so that all brokers reach
// the same result. It is not safe for concurrent use.
type Budget struct {
	left int
}

// NewBudget returns a budget of MaxSteps.
func NewBudget() *Budget { return &Budget{left: MaxSteps} }

// Spend deducts steps from the budget. It returns false if the budget is exceeded.
func (b *Budget) Spend(steps int) bool {
	b.left -= steps
	return b.left >= 0
}

// Left returns the number of steps that can still be spent.
func (b *Budget) Left() int { return max(0, b.left) }

// Err returns ErrTooCostly once Spend has failed.
func (b *Budget) Err() error {
	if b.left < 0 {
		return ErrTooCostly
	}
	return nil
}
