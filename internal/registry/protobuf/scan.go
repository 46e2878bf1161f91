package protobuf

import (
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/registry/schema"
)

// scanner splits .proto text into tokens. On the first error, it records the error and skips to the
// end of the text, so callers need not check every step.
type scanner struct {
	text    string
	at      int
	depth   int
	meter   *schema.Meter
	err     error
	dialect dialect
}

func (s *scanner) failf(format string, args ...any) {
	if s.err == nil {
		before := s.text[:s.at]
		line := strings.Count(before, "\n") + 1
		column := s.at - strings.LastIndexByte(before, '\n')
		s.err = fmt.Errorf("line %d, column %d: %w", line, column, fmt.Errorf(format, args...))
	}
	s.at = len(s.text)
}

// count adds parts to the measured size of the schema, and fails if the size limit is exceeded.
// Each word, number, string and pair of brackets is one part.
func (s *scanner) count(parts int) {
	if !s.meter.Add(parts) && s.err == nil {
		s.failf("%w", s.meter.Err())
	}
}

func (s *scanner) failExpecting(what string) {
	if s.atEnd() {
		s.failf("expected %s, but the text ends", what)
	} else {
		s.failf("expected %s, but found %.20q", what, s.text[s.at:])
	}
}

// atEnd skips spaces and comments, and reports whether nothing follows.
func (s *scanner) atEnd() bool {
	for s.at < len(s.text) {
		rest := s.text[s.at:]
		switch {
		case rest[0] == ' ' || '\t' <= rest[0] && rest[0] <= '\r':
			s.at++
		case strings.HasPrefix(rest, "//"):
			comment, _, _ := strings.Cut(rest, "\n")
			s.at += len(comment)
		case strings.HasPrefix(rest, "/*"):
			_, after, isClosed := strings.Cut(rest[2:], "*/")
			if !isClosed {
				s.failf("the comment is not closed")
			}
			s.at = len(s.text) - len(after)
		default:
			return false
		}
	}
	return true
}

func (s *scanner) sees(c byte) bool { return !s.atEnd() && s.text[s.at] == c }
func (s *scanner) seesString() bool { return s.sees('"') || s.sees('\'') }

func (s *scanner) accept(c byte) bool {
	found := s.sees(c)
	if found {
		s.at++
	}
	return found
}

func (s *scanner) expect(c byte) {
	if !s.accept(c) {
		s.failExpecting(strconv.QuoteRune(rune(c)))
	}
}

// between parses a bracketed list, calling item() for each element. It also enforces the depth
// limit, because all recursion of the parser passes through here.
func (s *scanner) between(opening, closing byte, item func()) {
	s.expect(opening)
	s.descend(1)
	for s.err == nil && !s.accept(closing) {
		if s.atEnd() {
			s.expect(closing)
		}
		item()
	}
	s.depth--
}

func (s *scanner) descend(levels int) {
	s.count(levels)
	s.depth += levels
	if s.depth > schema.MaxDepth {
		s.failf("the schema is nested deeper than %d levels", schema.MaxDepth)
	}
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
func isLower(c byte) bool { return 'a' <= c && c <= 'z' }
func isUpper(c byte) bool { return 'A' <= c && c <= 'Z' }

func isNumber(word string) bool { return word != "" && (isDigit(word[0]) || word[0] == '-') }

// leadingWord returns the dotted name or the number at the start of text.
func leadingWord(text string) string {
	for i := range len(text) {
		c := text[i]
		isSignOfExponent := c == '+' && isNumber(text[:i]) && (text[i-1] == 'e' || text[i-1] == 'E')
		if !(isLower(c) || isUpper(c) || isDigit(c) || c == '_' || c == '.' || c == '-' || isSignOfExponent) {
			return text[:i]
		}
	}
	return text
}

func (s *scanner) peekWord() string {
	if s.atEnd() {
		return ""
	}
	return leadingWord(s.text[s.at:])
}

func (s *scanner) acceptWord(keyword string) bool {
	found := s.peekWord() == keyword
	if found {
		s.at += len(keyword)
	}
	return found
}

// word reads a name or a number. The parameter what describes the expected token in an error.
func (s *scanner) word(what string) string {
	found := s.peekWord()
	if found == "" {
		s.failExpecting(what)
	}
	s.at += len(found)
	if isNumber(found) {
		s.meter.AddIfSlow(found)
	}
	s.count(1)
	return found
}

// identifier reads a word that does not begin with a digit.
func (s *scanner) identifier(what string) string {
	if !s.atEnd() && isDigit(s.text[s.at]) {
		s.failExpecting(what)
	}
	return s.word(what)
}

// integer reads a decimal, octal or hexadecimal integer. Confluent's dialect reads a number as
// octal only if the number is too large otherwise.
func (s *scanner) integer() int {
	sign := ""
	if s.accept('-') {
		sign = "-"
	}
	found := s.peekWord()
	n, err := strconv.ParseInt(sign+found, 10, 32)
	if strings.HasPrefix(found, "0") && (err != nil || s.dialect == asProtoc) {
		n, err = strconv.ParseInt(sign+found, 0, 32)
	}
	if err != nil {
		s.failExpecting("an integer of 32 bits")
		return 0
	}
	s.at += len(found)
	s.count(1)
	return int(n)
}

// quoted reads a string literal, and concatenates adjacent literals.
func (s *scanner) quoted() string {
	if !s.seesString() {
		s.failExpecting("a string in quotes")
	}
	var content []byte
	for s.seesString() {
		end := s.at + 1
		for ; end < len(s.text) && s.text[end] != s.text[s.at]; end++ {
			if s.text[end] == '\\' {
				end++
			}
		}
		if end >= len(s.text) {
			s.failf("the string is not closed")
			break
		}
		content = s.dialect.appendUnescaped(content, s.text[s.at+1:end])
		s.at = end + 1
	}
	s.count(1)
	if s.dialect == asProtoc {
		return string(content)
	}
	return strings.ToValidUTF8(string(content), "\uFFFD")
}
