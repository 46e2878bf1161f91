// Package javaregex matches text as java.util.regex does: Kafka's tools take such patterns for the names of topics.
//
// A pattern is translated. Character classes, whose rules and names are Java's own, become plain ranges. What Go's regexp
// can express runs there, in linear time; lookaround, back references and possessive quantifiers run on a backtracking
// engine, with a limit on its time. The few constructs that neither has are refused by name.
package javaregex

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/dlclark/regexp2/v2"
)

// maxTime is how long one text may take. A pattern like (a+)+\1 may need longer than anybody waits.
const maxTime = 2 * time.Second

// Pattern is a compiled pattern for whole texts. It may be used by several goroutines.
type Pattern struct {
	text   string
	source string          // the same for package regexp, "" if that cannot express it
	linear *regexp.Regexp  // nil likewise
	full   *regexp2.Regexp // nil if linear is enough for every text
}

// SyntaxError is a pattern that Java refuses too, or that cannot be translated.
type SyntaxError struct {
	Pattern string
	Index   int // in characters
	Reason  string
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("%s is not a valid regular expression: %s near index %d", e.Pattern, e.Reason, e.Index)
}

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

// Compile reads a pattern as Pattern.compile does.
func Compile(text string) (*Pattern, error) {
	t, err := translate(text)
	if err != nil {
		return nil, err
	}
	p := &Pattern{text: text}
	if !t.needsFull {
		// An error means that a repetition is too large for package regexp.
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

// Linear is the same pattern for package regexp, for texts of one line; "" if that cannot express it.
func (p *Pattern) Linear() string { return p.source }

// Matches tells whether the whole text matches, as String.matches does.
func (p *Pattern) Matches(text string) (bool, error) {
	// The end of a text of several lines is not always Java's $.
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
	return fmt.Errorf("the pattern %s takes too long for %q: it has a repetition inside a repetition, or the like. Simplify it", pattern, text)
}
