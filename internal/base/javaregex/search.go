package javaregex

import (
	"errors"
	"regexp"
	"strings"
	"sync"

	"github.com/dlclark/regexp2/v2/syntax"
)

// ErrTooCostly means that a search ended without a result, because it reached its limit.
var ErrTooCostly = errors.New("the search takes too many steps")

// Searcher finds out whether a pattern matches a part of a text, like Java's Matcher.find. It never
// asks the clock, so its results do not depend on the machine. It is safe for concurrent use.
type Searcher struct {
	program *program
	linear  func() *regexp.Regexp // returns nil if package regexp cannot express the pattern
	hasEnd  bool
}

// NewSearcher parses a pattern with the syntax of Java's Pattern.compile.
func NewSearcher(text string) (*Searcher, error) {
	t, err := translate(text)
	if err != nil {
		return nil, err
	}
	tree, err := syntax.Parse(t.full.String(), syntax.ParseOptions{})
	if err != nil {
		return nil, &SyntaxError{text, 0, err.Error()}
	}
	s := &Searcher{hasEnd: t.hasEnd}
	s.program, err = compileProgram(tree, t.hasReference)
	if err != nil {
		return nil, &SyntaxError{text, 0, err.Error()}
	}
	source, needsFull := t.linear.String(), t.needsFull
	s.linear = sync.OnceValue(func() (re *regexp.Regexp) {
		if !needsFull {
			re, _ = regexp.Compile(source) // fails for very large repeat counts
		}
		return re
	})
	return s, nil
}

// Backtrack searches by backtracking, and returns the number of steps that it took. A step takes
// about 10 ns. The error is ErrTooCostly if maxSteps are not enough, or if the search would need
// more than 48 MiB to remember its choices.
func (s *Searcher) Backtrack(text string, maxSteps int) (found bool, steps int, err error) {
	b := newBacktracker(s.program, text, maxSteps)
	found = b.search()
	if b.stepsLeft < 0 {
		return false, maxSteps, ErrTooCostly
	}
	return found, maxSteps - b.stepsLeft, nil
}

// Linear returns the pattern for package regexp, or nil if that package may give a wrong result for
// text. The first call compiles the pattern, and writes out repetitions such as a{100}.
func (s *Searcher) Linear(text string) *regexp.Regexp {
	if s.hasEnd && len(strings.TrimRight(text, "\n\r\u0085\u2028\u2029")) < len(text) {
		return nil
	}
	return s.linear()
}
