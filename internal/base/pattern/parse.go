package pattern

import (
	"errors"
	"fmt"
	"regexp/syntax"
)

// The limits of an expression.
const (
	// MaxBytes limits the length of an expression. The group coordinator stores expressions in
	// record keys, where a string cannot be longer.
	MaxBytes = 32767
	// MaxCost limits the work of matching one character of a name. See [Expression.Cost].
	MaxCost = 5000
	// MaxRepeated limits how many elements the expansion of counted repetitions, such as {1,249},
	// may add. This bounds the memory of the compiled expression.
	MaxRepeated = 100_000
	// MaxDepth limits the nesting of groups. The parser copies the contents of a group once for
	// each group around it.
	MaxDepth = 64
	// MaxOperators limits the character classes and operators in one branch of an alternation
	// (a|b). Parsing long branches can take quadratic time: the parser extracts their common prefix
	// one class at a time, and copies the rest each time.
	MaxOperators = 256
	// MaxUnicodeClasses limits classes such as \pL. The parser copies and sorts a table for each.
	MaxUnicodeClasses = 100
	// MaxFoldedRanges limits the number of non-ASCII character ranges in a case-insensitive
	// expression. The parser visits every character of such a range.
	MaxFoldedRanges = 8
)

// SyntaxError means that a text is not a valid regular expression.
type SyntaxError struct{ Reason string }

func (e *SyntaxError) Error() string { return e.Reason }

// LimitError means that a regular expression exceeds one of the limits on size and complexity.
type LimitError struct {
	What       string
	Has, Limit int
	Advice     string
}

func (e *LimitError) Error() string {
	return fmt.Sprintf("%s is %d, and the limit is %d; %s", e.What, e.Has, e.Limit, e.Advice)
}

// Expression is a parsed regular expression. It is immutable.
type Expression struct {
	tree *syntax.Regexp
	size int
	cost int
}

// Parse reads an expression, and checks it against the limits. The error is a [SyntaxError] or a
// [LimitError].
func Parse(text string) (*Expression, error) {
	if err := checkText(text); err != nil {
		return nil, err
	}
	e, err := ParseStored(text)
	if err != nil {
		return nil, err
	}
	if e.cost > MaxCost {
		return nil, &LimitError{"its cost", e.cost, MaxCost, "use fewer wildcards, optional parts and counted repetitions"}
	}
	if repeated := e.size - size(e.tree, false); repeated > MaxRepeated {
		return nil, &LimitError{"the number of elements that its counted repetitions add", repeated, MaxRepeated, "use * or + instead"}
	}
	return e, nil
}

// ParseStored is like [Parse], but does not check the limits. It is for an expression that was
// accepted earlier, perhaps by Apache Kafka.
func ParseStored(text string) (*Expression, error) {
	tree, err := syntax.Parse(text, syntax.Perl)
	if e, ok := errors.AsType[*syntax.Error](err); ok {
		return nil, &SyntaxError{e.Code.String()}
	}
	if err != nil {
		return nil, &SyntaxError{err.Error()}
	}
	tree = withoutCaptures(tree)
	return &Expression{tree: tree, size: size(tree, true), cost: measure(tree).once}, nil
}

// ParseSteps estimates the work of parsing text, in steps of about 10 ns.
func ParseSteps(text string) int {
	o := outlineOf(text)
	return len(text)*(30+5*o.depth+o.operators) + 20_000*o.unicodeClasses + 500_000*o.foldedRanges
}

// CompileSteps estimates the work of [Expression.Compile], in steps of about 10 ns.
func (e *Expression) CompileSteps() int { return 20 * e.size }

// Cost returns an upper bound for the comparisons needed to match one character of a name. The
// matcher follows all paths through the expression at once, and compares the character on each.
//   - A literal name in a list of alternatives costs 1.
//   - Alternatives that start with different characters add at most 1 each.
//   - The wildcard .* costs 2.
//   - A repetition such as x{5} multiplies the cost of x, unless x and everything before it have a
//     fixed length.
func (e *Expression) Cost() int { return e.cost }

// checkText returns a LimitError for an expression that would take too long to parse.
func checkText(text string) error {
	if len(text) > MaxBytes {
		return &LimitError{"its length in bytes", len(text), MaxBytes, "make it shorter"}
	}
	switch o := outlineOf(text); {
	case o.depth > MaxDepth:
		return &LimitError{"the depth of its parentheses", o.depth, MaxDepth, "nest fewer groups"}
	case o.operators > MaxOperators:
		return &LimitError{"the number of classes and operators in one alternative", o.operators, MaxOperators, "make it shorter"}
	case o.unicodeClasses > MaxUnicodeClasses:
		return &LimitError{"the number of its Unicode classes", o.unicodeClasses, MaxUnicodeClasses, "use ranges such as [a-z] instead"}
	case o.foldedRanges > MaxFoldedRanges:
		return &LimitError{"the number of its ranges beyond ASCII that ignore case", o.foldedRanges, MaxFoldedRanges, "remove the flag i"}
	}
	return nil
}

// withoutCaptures removes the capturing groups from a tree, in place. They do not change what
// matches.
func withoutCaptures(re *syntax.Regexp) *syntax.Regexp {
	for re.Op == syntax.OpCapture {
		re = re.Sub[0]
	}
	for i, sub := range re.Sub {
		re.Sub[i] = withoutCaptures(sub)
	}
	return re
}
