package jsonschema

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/javaregex"
	"gregor/internal/registry/schema"
)

const (
	maxPatternBytes = 16 << 10
	// maxLinearSize is the largest pattern for the linear engine, which writes out every repetition.
	maxLinearSize = 2000
	// stepTime converts time into steps for the backtracking engine, which does not count its work.
	stepTime = 100 * time.Nanosecond
)

// pattern is a regular expression as Java reads it. It may match any part of a text.
type pattern struct {
	text         string
	err          error // only a stored schema keeps a pattern that has one
	size         int
	backtracking *javaregex.Rewriter
	linear       func() *javaregex.Pattern // returns nil if that engine cannot match it
}

func newPattern(text string, budget *schema.Budget) *pattern {
	p := &pattern{text: text, size: expandedSize(text)}
	if len(text) > maxPatternBytes {
		p.err = fmt.Errorf("a pattern has %d bytes, and the limit is %d", len(text), maxPatternBytes)
		return p
	}
	if !budget.Spend(readingSteps(text) + 10*p.size) {
		p.err = fmt.Errorf("the pattern %.100q costs too much to read", text)
		return p
	}
	p.backtracking, p.err = javaregex.NewRewriter(text)
	p.linear = sync.OnceValue(p.compileLinear)
	return p
}

func (p *pattern) compileLinear() *javaregex.Pattern {
	if p.size > maxLinearSize {
		return nil
	}
	compiled, err := javaregex.Compile(`(?s:.*)(?:` + p.text + `)(?s:.*)`)
	if err != nil || compiled.Linear() == "" {
		return nil
	}
	return compiled
}

// readingSteps estimates the work of javaregex. It sorts a class again for each member, and turns a Unicode property into hundreds of
// ranges and a $ into three lookarounds. With the flag u or U it may go through all characters for each class or escape.
func readingSteps(text string) int {
	properties := strings.Count(text, `\p`) + strings.Count(text, `\P`)
	steps := 1000 + 20*len(text) + len(text)*len(text)/64 + 30_000*properties + 500*strings.Count(text, "$")
	if properties > 0 {
		steps += 200 * len(text)
	}
	if mayHaveFlag(text, "uU") {
		steps += min(strings.Count(text, "-")+strings.Count(text, `\`), 1000) * 200_000
	}
	return steps
}

func mayHaveFlag(text, flags string) bool {
	for _, group := range strings.Split(text, "(?")[1:] {
		letters := group[:len(group)-len(strings.TrimLeft(group, "idmsuxU- \t\n\v\f\r"))]
		if strings.ContainsAny(letters, flags) {
			return true
		}
	}
	return false
}

// expandedSize is at least the length of a pattern with its repetitions written out, or else just above maxLinearSize. It needs no
// parser because it assumes that a repeated group is all that stands before the repetition.
func expandedSize(text string) int {
	const tooLarge = maxLinearSize + 1
	if mayHaveFlag(text, "x") || strings.Contains(text, `\Q`) {
		return tooLarge // Comments and empty quotations can hide what is repeated.
	}
	size := 0
	for i := 0; i < len(text) && size < tooLarge; i++ {
		size++
		if text[i] != '{' {
			continue
		}
		counts, _, _ := strings.Cut(text[i+1:min(len(text), maxLinearSize+2)], "}")
		least, most, _ := strings.Cut(counts, ",")
		low, _ := strconv.Atoi(least)
		high, _ := strconv.Atoi(most)
		times := min(max(1, low, high), tooLarge)
		if strings.HasSuffix(text[:i], ")") {
			size *= times
		} else {
			size += times
		}
	}
	return min(size, tooLarge)
}

// matches uses up the budget if it has no answer.
func (p *pattern) matches(text string, budget *schema.Budget) bool {
	if p.err != nil || !budget.Spend(5+len(text)/8) {
		return exhaust(budget)
	}
	steps := int64(p.size) * int64(len(text)) / 16
	// For a text of several lines, javaregex would backtrack by itself.
	if steps > schema.MaxSteps/10 || strings.ContainsAny(text, "\n\r\u0085\u2028\u2029") || p.linear() == nil {
		return p.backtrack(text, budget)
	}
	budget.Spend(int(steps))
	found, _ := p.linear().Matches(text) // The linear engine has no errors.
	return found
}

// backtrack ends at the time limit of javaregex, and many slow matches end with the budget.
func (p *pattern) backtrack(text string, budget *schema.Budget) bool {
	start := time.Now()
	marked, err := p.backtracking.ReplaceFirst(text, "$0.")
	if err != nil {
		return exhaust(budget)
	}
	budget.Spend(int(time.Since(start) / stepTime))
	return marked != text
}

// excludes reports whether the patterns begin so differently that no text matches both.
func (p *pattern) excludes(other *pattern) bool {
	a, b := p.literalStart(), other.literalStart()
	return !strings.HasPrefix(a, b) && !strings.HasPrefix(b, a)
}

// literalStart returns what every matching text begins with, as far as that is plain to see.
func (p *pattern) literalStart() string {
	text, anchored := strings.CutPrefix(p.text, "^")
	if !anchored || strings.Contains(text, "|") || strings.Contains(text, `\Q`) {
		return ""
	}
	for i, c := range text {
		switch {
		case strings.ContainsRune("*?{", c):
			return text[:max(0, i-1)]
		case c > '~' || strings.ContainsRune(`\.+()[^$`, c):
			return text[:i]
		}
	}
	return text
}

// exhaust uses up a budget, and returns false.
func exhaust(budget *schema.Budget) bool {
	return budget.Err() == nil && budget.Spend(schema.MaxSteps+1)
}
