package filter

import (
	"regexp"
	"regexp/syntax"
	"sync"

	"github.com/expr-lang/expr/ast"
)

// These limit all regular expressions of a filter together.
const (
	maxPatternSize = 10_000 // in instructions, or in bytes if those are more
	maxWideClasses = 20
)

// wideClass matches a Unicode class, and the end of a range beyond ASCII. Such a class is only one
// instruction, but with (?i) the parser visits each of its characters, which takes milliseconds.
var wideClass = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\\[pP]|-\\x\{|-[^[:ascii:]]`) })

// sizeOfPattern returns the instructions of a regular expression. Each may run for each byte.
func (t *translator) sizeOfPattern(node ast.Node) int64 {
	pattern, isText := node.(*ast.StringNode)
	if !isText || t.err != nil {
		t.fail(node, "the pattern after matches must be a text in quotes")
		return 0
	}
	t.wideClasses += len(wideClass().FindAllStringIndex(pattern.Value, -1))
	if t.wideClasses > maxWideClasses {
		t.fail(node, "the patterns may have only %d Unicode classes and ranges beyond ASCII", maxWideClasses)
		return 0
	}
	parsed, err := syntax.Parse(pattern.Value, syntax.Perl)
	if err != nil {
		t.fail(node, "%v", err)
		return 0
	}
	size := instructions(parsed)
	t.patternSize += max(size, len(pattern.Value))
	if t.patternSize > maxPatternSize {
		t.fail(node, "the patterns are too large; use shorter ones, or smaller counts in {...}")
	}
	return int64(size)
}

func instructions(re *syntax.Regexp) int {
	size := 1
	if re.Op == syntax.OpLiteral {
		size = len(re.Rune)
	}
	for _, sub := range re.Sub {
		size += instructions(sub)
	}
	if re.Op == syntax.OpRepeat {
		size *= max(1, re.Min, re.Max)
	}
	return size
}
