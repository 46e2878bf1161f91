package jsonschema

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"gregor/internal/base/javaregex"
	"gregor/internal/registry/schema"
)

const (
	maxPatternBytes = 16 << 10
	// maxLinearSize is the maximum size of a pattern for the linear-time regexp engine. That engine
	// expands repetitions, so a{100} counts as 100 characters.
	maxLinearSize = 2000
	// searchStepsPerStep is the number of backtracking steps that cost one step of the work budget.
	searchStepsPerStep = 8
)

// pattern is a regular expression in Java's syntax. It is not anchored, so it may match any part of
// a text.
type pattern struct {
	text string
	// err is the error from compiling the pattern. Only a schema that is already registered may
	// have an invalid pattern.
	err      error
	size     int
	searcher *javaregex.Searcher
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
	p.searcher, p.err = javaregex.NewSearcher(text)
	return p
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
//
// Backtracking is usually far cheaper than the worst case of the linear-time engine, but can take
// exponential time. So it goes first, and the linear-time engine takes over once backtracking has
// cost as much as that worst case.
func (p *pattern) matches(text string, budget *schema.Budget) bool {
	if p.err != nil || !budget.Spend(5+len(text)/8) {
		return exhaust(budget)
	}
	allowed := budget.Left()
	var linear *regexp.Regexp
	linearSteps := int64(p.size) * int64(len(text)) / 16
	if p.size <= maxLinearSize && linearSteps <= int64(allowed) {
		linear = p.searcher.Linear(text)
	}
	if linear != nil {
		allowed = int(linearSteps)
	}
	found, steps, err := p.searcher.Backtrack(text, allowed*searchStepsPerStep)
	budget.Spend(steps / searchStepsPerStep)
	switch {
	case err == nil:
		return found
	case linear != nil:
		return linear.MatchString(text)
	}
	return exhaust(budget)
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
