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
	// maxLinearSize is the maximum size of a pattern for the linear-time regexp engine. That engine
	// expands repetitions, so a{100} counts as 100 characters.
	maxLinearSize = 2000
	// stepTime is the running time that counts as one step of the work budget. The backtracking
	// regexp engine does not count its steps, so it is charged by time.
	stepTime = 100 * time.Nanosecond
)

// pattern is a regular expression in Java's syntax. It is not anchored, so it may match any part of
// a text.
type pattern struct {
	text string
	// err is the error from compiling the pattern. Only a schema that is already registered may
	// have an invalid pattern.
	err          error
	size         int
	backtracking *javaregex.Rewriter
	linear       func() *javaregex.Pattern // compiles lazily for the linear-time engine; returns nil if unsupported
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

// readingSteps estimates the cost of compiling a pattern with javaregex. That package re-sorts a
// character class for each member, expands a Unicode property to hundreds of ranges, and expands $
// to three lookarounds. With the flag u or U, it may scan all of Unicode for each class or escape.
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

// expandedSize returns an upper bound for the length of a pattern after repetitions such as a{3}
// are written out as aaa. The result is capped at maxLinearSize+1. It does not match parentheses:
// in xy(ab){3} it counts everything before {3} three times.
func expandedSize(text string) int {
	const tooLarge = maxLinearSize + 1
	if mayHaveFlag(text, "x") || strings.Contains(text, `\Q`) {
		// The loop below finds repeated groups, such as (ab){3}, by looking for "){". A regex
		// comment (flag x) or an empty \Q\E between the two characters would hide the repetition,
		// so assume the worst.
		return tooLarge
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

// matches reports whether the pattern matches text. If the pattern is invalid or too expensive, it
// exhausts the budget, so that the caller fails instead of trusting the result.
func (p *pattern) matches(text string, budget *schema.Budget) bool {
	if p.err != nil || !budget.Spend(5+len(text)/8) {
		return exhaust(budget)
	}
	steps := int64(p.size) * int64(len(text)) / 16
	// javaregex would fall back to backtracking for a text with line breaks. Backtrack here
	// instead, where the time is charged to the budget.
	if steps > schema.MaxSteps/10 || strings.ContainsAny(text, "\n\r\u0085\u2028\u2029") || p.linear() == nil {
		return p.backtrack(text, budget)
	}
	budget.Spend(int(steps))
	found, _ := p.linear().Matches(text) // the linear-time engine cannot fail
	return found
}

// backtrack matches with the backtracking engine. A single match is limited by the timeout of
// javaregex. To limit the total for many slow matches, the elapsed time is also charged to the
// budget.
func (p *pattern) backtrack(text string, budget *schema.Budget) bool {
	start := time.Now()
	marked, err := p.backtracking.ReplaceFirst(text, "$0.")
	if err != nil {
		return exhaust(budget)
	}
	budget.Spend(int(time.Since(start) / stepTime))
	return marked != text
}

// excludes reports whether two patterns have conflicting literal prefixes, so that no text can
// match both.
func (p *pattern) excludes(other *pattern) bool {
	a, b := p.literalStart(), other.literalStart()
	return !strings.HasPrefix(a, b) && !strings.HasPrefix(b, a)
}

// literalStart returns a literal prefix of every text that the pattern matches. The analysis is
// conservative, and may return "".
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
