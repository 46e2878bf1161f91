// Package javaregex matches text as java.util.regex does. Kafka's tools accept such patterns, for
// example for topic names.
//
// Each pattern is translated for two engines. The linear engine is Go's regexp, which is used
// whenever it can express the pattern. The full engine, regexp2, backtracks and has a time limit;
// it handles lookaround, back references and possessive quantifiers. Java's character classes
// become plain ranges for both. The few constructs that neither engine supports are refused with an
// error that names them.
//
// A [Searcher] is for results that must not depend on the clock. It has a backtracking engine of
// its own, which counts steps.
package javaregex

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/dlclark/regexp2/v2"
)

// maxTime limits one match on the backtracking engine. A pattern such as (a+)+\1 can take
// exponential time.
const maxTime = 2 * time.Second

// Pattern is a compiled pattern that is matched against an entire text. It is safe for concurrent
// use.
type Pattern struct {
	text string
	// source is the translation for package regexp. It is empty if regexp cannot express the
	// pattern.
	source string
	// linear is the compiled form of source, or nil if source is empty.
	linear *regexp.Regexp
	// full is the pattern compiled for the backtracking engine regexp2. It is nil if package regexp
	// gives the right result for every text.
	full *regexp2.Regexp
}

// SyntaxError describes a pattern that is invalid in Java's syntax, or that this package cannot
// translate.
type SyntaxError struct {
	Pattern string
	Index   int // Index is the position of the error, counted in characters.
	Reason  string
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("%s is not a valid regular expression: %s near index %d", e.Pattern, e.Reason, e.Index)
}

// IsUnsupported reports whether the cause is a construct that Java has, but this package lacks.
func (e *SyntaxError) IsUnsupported() bool { return strings.Contains(e.Reason, "not supported here") }

func translate(text string) (*translator, error) {
	t := &translator{text: []rune(text), names: map[string]int{}}
	if err := t.run(); err != nil {
		return nil, &SyntaxError{text, min(t.at, len(t.text)), err.Error()}
	}
	return t, nil
}

func compileFull(text, source string) (*regexp2.Regexp, error) {
	re, err := regexp2.Compile(source, regexp2.None)
	if err != nil {
		return nil, &SyntaxError{text, 0, err.Error()}
	}
	re.MatchTimeout = maxTime
	return re, nil
}

// Compile parses a pattern with the syntax of Java's Pattern.compile.
func Compile(text string) (*Pattern, error) {
	t, err := translate(text)
	if err != nil {
		return nil, err
	}
	p := &Pattern{text: text}
	if !t.needsFull {
		// Package regexp rejects very large repeat counts. Such a pattern falls through to
		// compileFull below.
		if re, err := regexp.Compile(`\A(?:` + t.linear.String() + `)\z`); err == nil {
			p.source, p.linear = t.linear.String(), re
		}
	}
	if p.linear == nil || t.hasEnd {
		p.full, err = compileFull(text, `\A(?:`+t.full.String()+`)\z`)
	}
	return p, err
}

func (p *Pattern) String() string { return p.text }

// Linear returns the pattern in the syntax of package regexp, or "" if regexp cannot express it.
// The translation is exact only for texts without line breaks.
func (p *Pattern) Linear() string { return p.source }

// Matches reports whether the whole text matches, like Java's String.matches.
func (p *Pattern) Matches(text string) (bool, error) {
	// Java's $ also matches before a final line break, which package regexp cannot express. So for
	// such patterns a text with a line break needs the backtracking engine.
	if p.full == nil || p.linear != nil && !strings.ContainsAny(text, "\n\r\u0085\u2028\u2029") {
		return p.linear.MatchString(text), nil
	}
	found, err := p.full.MatchString(text)
	return found, tooLong(p.text, text, err)
}

func tooLong(pattern, text string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the pattern %s takes too long for %q: it has a repetition inside a repetition, or the like. Simplify it",
		pattern, text)
}
