package javaregex

import (
	"regexp"

	"github.com/dlclark/regexp2/v2"
)

// Separator is a compiled pattern at whose matches a text is split.
type Separator struct {
	text   string
	linear *regexp.Regexp // linear is nil if the pattern needs the backtracking engine.
	full   *regexp2.Regexp
}

// CompileSeparator parses a pattern with the syntax of Java's Pattern.compile, for use with Split.
func CompileSeparator(text string) (*Separator, error) {
	t, err := translate(text)
	if err != nil {
		return nil, err
	}
	s := &Separator{text: text}
	if !t.needsFull && !t.hasEnd {
		// Use package regexp only if the pattern does not match the empty string. Unlike Java,
		// regexp ignores an empty match directly after another match.
		if re, err := regexp.Compile(t.linear.String()); err == nil && !re.MatchString("") {
			s.linear = re
			return s, nil
		}
	}
	s.full, err = compileFull(text, t.full.String())
	return s, err
}

// Split splits text around the matches of the pattern. Like Java's Pattern.split, it drops trailing
// empty strings.
func (s *Separator) Split(text string) ([]string, error) {
	cuts, err := s.find(text)
	if err != nil {
		return nil, err
	}
	var parts []string
	from := 0
	for _, cut := range cuts {
		if cut[1] == 0 { // an empty match at the beginning separates nothing
			continue
		}
		parts = append(parts, text[from:cut[0]])
		from = cut[1]
	}
	if parts == nil {
		return []string{text}, nil
	}
	parts = append(parts, text[from:])
	for len(parts) > 0 && parts[len(parts)-1] == "" {
		parts = parts[:len(parts)-1]
	}
	return parts, nil
}

// find returns the start and end of each match, as byte offsets.
func (s *Separator) find(text string) ([][]int, error) {
	if s.linear != nil {
		return s.linear.FindAllStringIndex(text, -1), nil
	}
	var found [][]int
	m, err := s.full.FindStringMatch(text)
	for m != nil && err == nil {
		start, size := m.ByteRange()
		found = append(found, []int{start, start + size})
		m, err = s.full.FindNextMatch(m)
	}
	return found, tooLong(s.text, text, err)
}
